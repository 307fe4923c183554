import { text } from '../../../../hearsay/src/codec/msgpack/kinds.ts'
import { struct } from '../../../../hearsay/src/codec/msgpack/struct.ts'
import type { LogLevel } from '../../log/log-level.ts'
import type { LogLine } from '../../log/recent-log.ts'
import { sentence } from '../../log/text-lines.ts'
import { answerBytes } from '../answer-bytes.ts'
import { LOG_RECORD } from '../bodies.ts'
import type { Command } from '../command.ts'

interface MonitorRequest {
  LogLevel: string
}

/** Levels of our log by Serf's names for them. */
const LEVELS: ReadonlyMap<string, LogLevel> = new Map([
  ['TRACE', 'debug'],
  ['DEBUG', 'debug'],
  ['INFO', 'info'],
  ['WARN', 'warn'],
  ['ERR', 'error'],
])

const SERF_LEVELS = { debug: 'DEBUG', info: 'INFO', warn: 'WARN', error: 'ERR' } as const

/** Sends the last lines of the log, and then what is logged, at a level of the client's choice. */
export const monitor: Command<MonitorRequest> = {
  request: struct<MonitorRequest>([['LogLevel', text]]),
  run: ({ agent, streams }, { LogLevel }, seq) => {
    const name = LogLevel.toUpperCase()
    const level = LEVELS.get(name)
    if (level === undefined) return { error: `Unknown log level: ${name}` }
    if (streams.hasMonitor) return { error: 'Monitor already exists' }
    streams.assertRoom()
    const lines = (signal: AbortSignal): AsyncIterable<LogLine> =>
      agent.log.read({ signal, level, onLost: () => streams.countLost(1) })
    const toRecord = (line: LogLine): Uint8Array => answerBytes(seq, '', LOG_RECORD, { Log: toText(line) })
    return { after: () => streams.monitor(seq, lines, toRecord) }
  },
}

/** In the form of Go's log, which whoever reads Serf's expects: "2026/11/22 11:09:19 [INFO] member joined". */
function toText({ at, level, message, fields }: LogLine): string {
  const time = new Date(at)
  const date = [time.getFullYear(), time.getMonth() + 1, time.getDate()].map(twoDigits).join('/')
  const clock = [time.getHours(), time.getMinutes(), time.getSeconds()].map(twoDigits).join(':')
  return `${date} ${clock} [${SERF_LEVELS[level]}] ${sentence(message, fields)}`
}

function twoDigits(value: number): string {
  return String(value).padStart(2, '0')
}
