import { HearsayError } from '../../../hearsay/src/node/errors.ts'
import { commandWords } from '../../../hearsay/src/node/programs/command-words.ts'
import { eventFilter } from './event-filter.ts'

/** A program that an agent runs when something happens. */
export interface HandlerOptions {
  /** For which events, as Serf writes it: `member-join,member-failed`, `user:deploy`, `query:load`. Default `*`: all. */
  readonly on?: string
  /** The program and its arguments. No shell reads them. */
  readonly run: readonly string[]
  /** What stands on its standard input: `serf` (default), Serf's lines and payloads, or `json`, an object. */
  readonly format?: 'serf' | 'json'
  /** When it is ended, ms. Default 30,000. */
  readonly timeoutMs?: number
  /** Whether it is also run for the members that the agent finds when it starts, and itself. Default false. */
  readonly onStart?: boolean
}

/** {@link HandlerOptions} where nothing is said. The time-out is our choice; Serf has none. */
export const HANDLER_DEFAULTS = { on: '*', format: 'serf', timeoutMs: 30_000, onStart: false } as const

/** Longer is no time-out. */
const MAX_TIMEOUT_MS = 86_400_000

/** Fills in the defaults. @throws HearsayError ERR_BAD_OPTION */
export function checkHandler(options: HandlerOptions): Required<HandlerOptions> {
  const checked = { ...HANDLER_DEFAULTS, ...options }
  const { on, run, format, timeoutMs } = checked
  eventFilter(on)
  if (run.length === 0 || run[0] === '')
    throw bad('run is empty, but must name a program: ["/usr/bin/notify", "--now"]')
  if (!['serf', 'json'].includes(format)) throw bad(`format is "${format}", but must be "serf" or "json"`)
  if (!(timeoutMs >= 1 && timeoutMs <= MAX_TIMEOUT_MS))
    throw bad(`timeoutMs is ${timeoutMs}, but must be from 1 to ${MAX_TIMEOUT_MS}`)
  return checked
}

/**
 * Reads `FILTER=COMMAND`, or a command for all events, as `serf agent -event-handler` takes it; but no shell does.
 * @throws HearsayError ERR_BAD_OPTION
 */
export function parseHandler(text: string): HandlerOptions {
  const equals = text.indexOf('=')
  if (equals < 0 && isFilter(text)) throw bad(`"${text}" says when, but not what to run: write ${text}=COMMAND`)
  const on = text.slice(0, Math.max(0, equals)).trim()
  return { ...(on === '' ? {} : { on }), run: commandWords(text.slice(equals + 1)) }
}

function isFilter(text: string): boolean {
  try {
    eventFilter(text)
    return true
  } catch {
    return false
  }
}

function bad(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', `a handler’s ${message}`)
}
