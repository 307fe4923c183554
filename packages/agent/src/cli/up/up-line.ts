import type { MemberStatus } from 'hearsay'
import { formatMs } from 'hearsay-common'
import type { ProcessState } from './local-agent.ts'

/** A member in a `state` line. */
export interface MemberLine {
  readonly name: string
  readonly address: string
  readonly http: string
  readonly pid: number | null
  readonly process: ProcessState
  /** The status that most of the other agents report for this member. */
  readonly status: MemberStatus | 'unknown'
  readonly agree: number
  readonly asked: number
  readonly incarnation: number | null
  readonly health: number | null
  readonly tags: Readonly<Record<string, string>>
  readonly packetsSentPerSecond: number
  readonly packetsReceivedPerSecond: number
}

/** A demo service and the nodes that run it. The node names are grouped by health. */
export interface ServiceLine {
  readonly name: string
  readonly passing: readonly string[]
  readonly critical: readonly string[]
}

/** An event in a local cluster, printed as one line of JSON or text. */
export type UpLine = { readonly schema: 1; readonly at: number } & (
  | {
      readonly type: 'agent-started'
      readonly name: string
      readonly pid: number
      readonly address: string
      readonly http: string
      readonly dns: string
    }
  /** The dashboard is listening. `url` contains a token that grants control of the cluster. */
  | { readonly type: 'dashboard'; readonly url: string }
  | { readonly type: 'agent-exited'; readonly name: string }
  | { readonly type: 'agent-killed' | 'agent-paused' | 'agent-resumed'; readonly name: string }
  /** Every agent sees all agents as alive. */
  | { readonly type: 'all-alive'; readonly members: number; readonly afterMs: number }
  /** A membership event reported by one agent. */
  | { readonly type: 'member-event'; readonly by: string; readonly event: string; readonly member: string }
  /** Every surviving agent sees the member as failed. */
  | {
      readonly type: 'failed-everywhere'
      readonly name: string
      readonly by: readonly string[]
      readonly afterMs: number
    }
  | { readonly type: 'event-sent'; readonly id: string; readonly by: string }
  | { readonly type: 'event-arrived'; readonly id: string; readonly by: string; readonly afterMs: number }
  /** One agent has seen a change in a service's instances or in their health. */
  | ({ readonly type: 'service'; readonly by: string } & ServiceLine)
  | { readonly type: 'state'; readonly members: readonly MemberLine[] }
  | { readonly type: 'problem'; readonly message: string }
  | { readonly type: 'ended'; readonly afterMs: number }
)

/** An {@link UpLine} without the fields common to all lines. */
export type UpEvent = UpLine extends infer L ? (L extends UpLine ? Omit<L, 'schema' | 'at'> : never) : never

/** Formats a line as text, without the timestamp. */
export function describeLine(line: UpLine): string {
  switch (line.type) {
    case 'agent-started':
      return `${line.name} started (pid ${line.pid}, gossip ${line.address}, http ${line.http}, dns ${line.dns})`
    case 'dashboard':
      return `dashboard: ${line.url}`
    case 'agent-exited':
      return `${line.name} exited`
    case 'agent-killed':
    case 'agent-paused':
    case 'agent-resumed':
      return `${line.name} is ${line.type.slice('agent-'.length)}`
    case 'all-alive':
      return `all ${line.members} agents see each other as alive after ${formatMs(line.afterMs)}`
    case 'member-event':
      return `${line.by} reports ${line.event} for ${line.member}`
    case 'failed-everywhere':
      return `${line.name} is marked failed by all survivors (${line.by.join(', ')}) after ${formatMs(line.afterMs)}`
    case 'event-sent':
      return `${line.by} sent event ${line.id}`
    case 'event-arrived':
      return `${line.by} received event ${line.id} after ${line.afterMs} ms`
    case 'service':
      return `${line.name} is healthy on ${line.passing.join(', ') || 'no node'}${line.critical.length === 0 ? '' : `, and critical on ${line.critical.join(', ')}`}`
    case 'state':
      return line.members.map(({ name, status }) => `${name} ${status}`).join(', ')
    case 'problem':
      return line.message
    case 'ended':
      return `stopped all agents after ${formatMs(line.afterMs)}`
  }
}
