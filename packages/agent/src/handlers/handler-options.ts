import { HearsayError } from 'hearsay'
import { splitCommand } from 'hearsay-common/node'
import { eventFilter } from './event-filter.ts'

/** A program that the agent runs on membership events, user events or queries. */
export interface HandlerOptions {
  /**
   * The events to handle, in Serf's syntax: `member-join,member-failed`, `user:deploy`, `query:load`. Default: `*`
   * (all).
   */
  readonly on?: string | undefined
  /** The program and its arguments. They are not interpreted by a shell. */
  readonly run: readonly string[]
  /**
   * The format of the handler's standard input. `serf` (default) writes Serf's member lines and raw payloads. `json`
   * writes one JSON object.
   */
  readonly format?: 'serf' | 'json' | undefined
  /** The time after which the program is killed, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number | undefined
  /**
   * Whether the handler also runs for the join events at startup. At startup, there is one join event for the agent
   * itself and one for each existing member. Default: `false`.
   */
  readonly onStart?: boolean | undefined
}

/** {@link HandlerOptions} with all defaults applied. */
export type HandlerSettings = { readonly [K in keyof HandlerOptions]-?: NonNullable<HandlerOptions[K]> }

/** The defaults of {@link HandlerOptions}. Unlike in Serf, handlers have a timeout. */
export const HANDLER_DEFAULTS = { on: '*', format: 'serf', timeoutMs: 30_000, onStart: false } as const

const MAX_TIMEOUT_MS = 86_400_000

/** Validates handler options and fills in the defaults. @throws {HearsayError} `ERR_BAD_OPTION`. */
export function checkHandler(options: HandlerOptions): HandlerSettings {
  const {
    run,
    on = HANDLER_DEFAULTS.on,
    format = HANDLER_DEFAULTS.format,
    timeoutMs = HANDLER_DEFAULTS.timeoutMs,
    onStart = HANDLER_DEFAULTS.onStart,
  } = options
  eventFilter(on)
  if (run.length === 0 || run[0] === '')
    throw invalidHandler('run is empty, but must name a program: ["/usr/bin/notify", "--now"]')
  if (!['serf', 'json'].includes(format)) throw invalidHandler(`format is "${format}", but must be "serf" or "json"`)
  if (!(timeoutMs >= 1 && timeoutMs <= MAX_TIMEOUT_MS))
    throw invalidHandler(`timeoutMs is ${timeoutMs}, but must be from 1 to ${MAX_TIMEOUT_MS}`)
  return { on, run, format, timeoutMs, onStart }
}

/**
 * Parses a handler in the format of `serf agent -event-handler`: `FILTER=COMMAND`, or just `COMMAND` to handle all
 * events. Unlike in Serf, the command does not run in a shell.
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 */
export function parseHandler(text: string): HandlerOptions {
  const equals = text.indexOf('=')
  if (equals < 0 && isFilter(text))
    throw invalidHandler(`"${text}" is an event filter without a command: write ${text}=COMMAND`)
  const on = text.slice(0, Math.max(0, equals)).trim()
  return { ...(on === '' ? {} : { on }), run: splitCommand(text.slice(equals + 1)) }
}

function isFilter(text: string): boolean {
  try {
    eventFilter(text)
    return true
  } catch {
    return false
  }
}

function invalidHandler(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', `invalid handler: ${message}`)
}
