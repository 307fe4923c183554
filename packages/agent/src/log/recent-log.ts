import type { Logger } from 'hearsay'
import { BoundedStream } from 'hearsay-common/io'
import { LOG_LEVELS, type LogLevel } from './log-level.ts'

/** One entry of the log. */
export interface LogLine {
  /** Milliseconds since the Unix epoch. */
  readonly at: number
  readonly level: LogLevel
  readonly message: string
  readonly fields: object
}

/** The number of recent lines to retain, as in Serf. It is also the size of each reader's buffer. */
const MAX_LINES = 512

/** Options for following the log. */
export interface LogReaderOptions {
  readonly signal: AbortSignal
  /** The lowest level to include. */
  readonly level: LogLevel
  /** Called for each line that is dropped because the reader is too slow. */
  readonly onLost: () => void
}

/** A logger that retains the most recent lines at all levels, and forwards every line to another logger. */
export class RecentLog implements Logger {
  readonly #logger: Logger | undefined
  readonly #readers = new Set<LogReader>()
  #lines: LogLine[] = []

  /** @param logger - The logger to forward to, if any. */
  constructor(logger: Logger | undefined) {
    this.#logger = logger
  }

  debug(fields: object, message: string): void {
    this.#write('debug', fields, message)
  }

  info(fields: object, message: string): void {
    this.#write('info', fields, message)
  }

  warn(fields: object, message: string): void {
    this.#write('warn', fields, message)
  }

  error(fields: object, message: string): void {
    this.#write('error', fields, message)
  }

  /** Yields the retained lines, then new ones as they are written. */
  read(options: LogReaderOptions): AsyncIterable<LogLine> {
    const reader = new LogReader(options, () => this.#readers.delete(reader))
    for (const line of this.#lines.slice(-MAX_LINES)) reader.push(line)
    if (!reader.isEnded) this.#readers.add(reader)
    return reader
  }

  #write(level: LogLevel, fields: object, message: string): void {
    this.#logger?.[level](fields, message)
    const line: LogLine = { at: Date.now(), level, message, fields }
    this.#lines.push(line)
    if (this.#lines.length >= 2 * MAX_LINES) this.#lines = this.#lines.slice(-MAX_LINES)
    for (const reader of this.#readers) reader.push(line)
  }
}

class LogReader extends BoundedStream<LogLine> {
  readonly #options: LogReaderOptions

  constructor(options: LogReaderOptions, onEnd: () => void) {
    super({ signal: options.signal, limit: MAX_LINES }, onEnd)
    this.#options = options
  }

  override push(line: LogLine): void {
    if (LOG_LEVELS.indexOf(line.level) >= LOG_LEVELS.indexOf(this.#options.level)) super.push(line)
  }

  protected override onDropped(): void {
    this.#options.onLost()
  }
}
