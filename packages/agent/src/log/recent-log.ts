import type { Logger } from '../../../hearsay/src/node/api.ts'
import { BoundedStream } from '../../../hearsay/src/node/bounded-stream.ts'
import { LOG_LEVELS, type LogLevel } from './log-level.ts'

/** One entry of the log. */
export interface LogLine {
  /** Milliseconds since the epoch. */
  readonly at: number
  readonly level: LogLevel
  readonly message: string
  readonly fields: object
}

/** Lines that are kept, and that may wait for one reader: as many as Serf's agents keep. */
const MOST = 512

/** Who reads the log as it is written. */
export interface LogReaderOptions {
  readonly signal: AbortSignal
  /** The least important that is wanted. */
  readonly level: LogLevel
  /** Told for each line that the reader is too slow for. */
  readonly onLost: () => void
}

/** Keeps the last lines of a log, those too that are below its level, and passes all on. */
export class RecentLog implements Logger {
  readonly #logger: Logger | undefined
  readonly #readers = new Set<LogReader>()
  #lines: LogLine[] = []

  /** @param logger has the same lines; undefined if nobody else has them */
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

  /** The lines that are kept, then those that come. */
  read(options: LogReaderOptions): AsyncIterable<LogLine> {
    const reader = new LogReader(options, () => this.#readers.delete(reader))
    for (const line of this.#lines.slice(-MOST)) reader.push(line)
    if (!reader.isEnded) this.#readers.add(reader)
    return reader
  }

  #write(level: LogLevel, fields: object, message: string): void {
    this.#logger?.[level](fields, message)
    const line: LogLine = { at: Date.now(), level, message, fields }
    this.#lines.push(line)
    if (this.#lines.length >= 2 * MOST) this.#lines = this.#lines.slice(-MOST)
    for (const reader of this.#readers) reader.push(line)
  }
}

class LogReader extends BoundedStream<LogLine> {
  readonly #options: LogReaderOptions

  constructor(options: LogReaderOptions, onEnd: () => void) {
    super({ signal: options.signal, limit: MOST }, onEnd)
    this.#options = options
  }

  override push(line: LogLine): void {
    if (LOG_LEVELS.indexOf(line.level) >= LOG_LEVELS.indexOf(this.#options.level)) super.push(line)
  }

  protected override onDropped(): void {
    this.#options.onLost()
  }
}
