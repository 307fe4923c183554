import type { NewEntry } from './journal.ts'
import { suspectedIn } from './memberlist-log.ts'

const FAILED = /serf: EventMemberFailed: (\S+)/
const LEFT = /serf: EventMemberLeave(?: \(forced\))?: (\S+)/
const LOG_WARNING = /\[(?:WARN|ERR)\] (.*)/

/** Parses a line of Serf's debug log for a membership change, a warning or an error. */
export function readSerfLine(line: string): NewEntry | undefined {
  const failed = FAILED.exec(line)
  if (failed !== null) return { kind: 'failed', member: failed[1] as string }
  const left = LEFT.exec(line)
  if (left !== null) return { kind: 'left', member: left[1] as string }
  const suspected = suspectedIn(line)
  if (suspected !== undefined) return { kind: 'suspected', member: suspected }
  const text = LOG_WARNING.exec(line)?.[1]
  return text === undefined ? undefined : { kind: 'warning', text }
}
