import type { MemberStatus } from 'hearsay'
import type { LocalAgent } from './local-agent.ts'

/** A member's status according to the other agents. */
export interface MemberState {
  /** The member's status, as reported by the largest number of agents. In a tie, the worst status wins. */
  readonly status: MemberStatus | 'unknown'
  /** The number of agents that report this status. */
  readonly agree: number
  /** The number of other agents that are running. */
  readonly asked: number
}

const WORST_FIRST: readonly (MemberStatus | 'unknown')[] = ['failed', 'left', 'leaving', 'suspect', 'unknown', 'alive']

/** Returns the status that a majority of the other running agents report for a member. */
export function memberState(name: string, agents: readonly LocalAgent[]): MemberState {
  const others = agents.filter((agent) => agent.name !== name && agent.state === 'running')
  const votes = new Map<MemberStatus | 'unknown', number>()
  for (const agent of others) {
    const status = statusSeenBy(name, agent)
    votes.set(status, (votes.get(status) ?? 0) + 1)
  }
  const ranked = WORST_FIRST.toSorted((a, b) => (votes.get(b) ?? 0) - (votes.get(a) ?? 0))
  const status = others.length === 0 ? 'unknown' : (ranked[0] as MemberStatus)
  return { status, agree: votes.get(status) ?? 0, asked: others.length }
}

/** Returns whether all agents are running and see each other as alive. */
export function allSeeAllAlive(agents: readonly LocalAgent[]): boolean {
  return agents.every(
    (agent) => agent.state === 'running' && agents.every(({ name }) => statusSeenBy(name, agent) === 'alive'),
  )
}

/** Returns the other running agents that report the member as failed. */
export function agentsSeeingFailure(name: string, agents: readonly LocalAgent[]): LocalAgent[] {
  return agents.filter(
    (agent) => agent.name !== name && agent.state === 'running' && statusSeenBy(name, agent) === 'failed',
  )
}

function statusSeenBy(name: string, agent: LocalAgent): MemberStatus | 'unknown' {
  return agent.members.find((member) => member.name === name)?.status ?? 'unknown'
}
