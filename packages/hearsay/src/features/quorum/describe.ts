import { escapeForTerminal, listNames } from 'hearsay-common'
import type { Finding } from '../../transport/ports.ts'
import type { QuorumVoter } from './api.ts'
import type { QuorumLayer } from './protocol/quorum-layer.ts'
import { isMajority, type Machine, type Roster } from './protocol/roster.ts'

/** Explains the command that gives missing machines up. */
export const TAKE_OVER = 'run "hearsay take-over" or call node.quorum.takeOver()'
/** Explains the command that adds a third voter. */
export const ADD_WITNESS = 'start "hearsay witness" on a third machine'

/** Why a node has no quorum, and what to do. */
export type Problem = Pick<Finding, 'code' | 'message' | 'advice'>

/** Describes the voters. @param own - The machine of this node. */
export function describeVoters(
  { ledger, peers }: QuorumLayer,
  own: Machine | undefined,
  roster: Roster = ledger.roster,
): QuorumVoter[] {
  const { voters } = roster
  const live = new Set(voters.flatMap(({ id }) => (id === own?.id || peers.on(id).length > 0 ? id : [])))
  return voters.map((voter, i) => {
    const { name, host } = voter.id === own?.id ? own : (peers.on(voter.id)[0]?.status.machine ?? voter)
    const breaksTies = voters.length === 2 && i === 0
    const rest = new Set([...live].filter((id) => id !== voter.id))
    const isCritical = live.has(voter.id) && (voters.length === 2 ? breaksTies : !isMajority(roster, rest))
    return { name, host, isLive: live.has(voter.id), isWitness: voter.isWitness, breaksTies, isCritical }
  })
}

/** Explains why a node does not reach a quorum of some voters. @param own - Its name. */
export function describeMissing(voters: readonly QuorumVoter[], own: string): Problem {
  const missing = voters.filter(({ isLive }) => !isLive)
  const unreached = missing.length > 0 ? missing : voters.filter(({ name }) => name !== own)
  const names = listNames(
    unreached.map(({ name, host }) => `${name === own ? 'the former data directory of ' : ''}${name} (${host})`),
  )
  if (names === '')
    return { code: 'ERR_NO_QUORUM', message: 'this node cannot store its vote', advice: 'repair its disk' }
  const witness = voters.length <= 2 ? `; so that this needs no operator next time, ${ADD_WITNESS}` : ''
  return {
    code: 'ERR_NO_QUORUM',
    message: `this node has no quorum, because it cannot reach ${names}, which may have newer data`,
    advice: `start the missing machines, or repair the network; if they are dead, ${TAKE_OVER}${witness}`,
  }
}

/** Explains why a node founds no cluster. */
export function describeUnheard(names: readonly string[]): Problem {
  return {
    code: 'ERR_NO_QUORUM',
    message: `this node knows no cluster, and founds none while these have not answered: ${listNames(names)}`,
    advice: 'start them, or repair the network; if they have no data, run "hearsay bootstrap" or call node.bootstrap()',
  }
}

/** Explains why a node founds no cluster beside members of another release. */
export function describeOtherVersions(names: readonly string[]): Problem {
  return {
    code: 'ERR_NO_QUORUM',
    message: `this node founds no cluster while these run an incompatible version of hearsay: ${listNames(names)}`,
    advice: 'stop them, and start them with this version',
  }
}

/** Explains why a node stands back for another. */
export function describeRival(name: string, isCopy: boolean): Problem {
  const cause = isCopy ? `its data directory is a copy of that of ${name}` : `${name} belongs to another cluster`
  return {
    code: 'ERR_FOREIGN_CLUSTER',
    message: `this node serves no keys, because ${escapeForTerminal(cause)}, and their maps cannot be merged`,
    advice:
      'stop the machines whose data you do not want, move their data directories away, and start them again; or give the two clusters different keys',
  }
}

/** Explains why a group of containers stops. */
export const NOT_LISTED: Problem = {
  code: 'ERR_NO_QUORUM',
  message: 'this node has no quorum, because it has lost a member, and its join name no longer lists its own side',
  advice: `repair DNS, and let the name list the containers that are not ready too; if the others are dead, ${TAKE_OVER}`,
}
