import { struct, text } from 'hearsay-common/msgpack'
import type { LogLevel } from '../../log/log-level.ts'
import type { LogLine } from '../../log/recent-log.ts'
import { formatMessage } from '../../log/text-lines.ts'
import { LOG_RECORD } from '../bodies.ts'
import type { RpcCommand } from '../command.ts'
import { encodeResponse } from '../encode-response.ts'

interface MonitorRequest {
  LogLevel: string
}

/** The agent's log levels, by Serf level name. */
const LEVELS: ReadonlyMap<string, LogLevel> = new Map([
  ['TRACE', 'debug'],
  ['DEBUG', 'debug'],
  ['INFO', 'info'],
  ['WARN', 'warn'],
  ['ERR', 'error'],
])

const SERF_LEVELS = { debug: 'DEBUG', info: 'INFO', warn: 'WARN', error: 'ERR' } as const

/** Streams the recent log lines, followed by new ones, at the requested level. */
export const monitor: RpcCommand<MonitorRequest> = {
  request: struct<MonitorRequest>([['LogLevel', text]]),
  run: ({ agent, streams }, { LogLevel }, seq) => {
    const name = LogLevel.toUpperCase()
    const level = LEVELS.get(name)
    if (level === undefined) return { error: `Unknown log level: ${name}` }
    if (streams.hasMonitor) return { error: 'Monitor already exists' }
    streams.assertCapacity()
    const lines = (signal: AbortSignal): AsyncIterable<LogLine> =>
      agent.log.read({ signal, level, onLost: () => streams.countLost(1) })
    const toRecord = (line: LogLine): Uint8Array => encodeResponse(seq, '', LOG_RECORD, { Log: toText(line) })
    return { after: () => streams.monitor(seq, lines, toRecord) }
  },
}

/**
 * Formats a log line as Go's log package does, because Serf clients expect that format: "2026/11/22 11:09:19 [INFO]
 * member joined".
 */
function toText({ at, level, message, fields }: LogLine): string {
  const time = new Date(at)
  const date = [time.getFullYear(), time.getMonth() + 1, time.getDate()].map(twoDigits).join('/')
  const clock = [time.getHours(), time.getMinutes(), time.getSeconds()].map(twoDigits).join(':')
  return `${date} ${clock} [${SERF_LEVELS[level]}] ${formatMessage(message, fields)}`
}

function twoDigits(value: number): string {
  return String(value).padStart(2, '0')
}
