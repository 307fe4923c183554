import { escapeForTerminal, listNames, plural, shellQuote } from 'hearsay-common'
import type { Finding } from '../../transport/ports.ts'
import type { QuorumVoter } from './api.ts'
import { isDiskless } from './protocol/machine-records.ts'
import type { QuorumLayer } from './protocol/quorum-layer.ts'
import { isMajority, isRecord, type Machine, type Roster, tieBreakerOf } from './protocol/roster.ts'

/** Explains the command that gives missing machines up. */
export const TAKE_OVER = 'run "hearsay take-over" or call node.quorum.takeOver()'
/** Explains how to add a third voter. */
export const ADD_WITNESS =
  'set the option witness, or HEARSAY_WITNESS, to "kubernetes" or a PostgreSQL URL, or start "hearsay witness" on a third machine'

/** Why a node has no quorum, and what to do. */
export type Problem = Pick<Finding, 'code' | 'message' | 'advice'>

/** Describes the voters. @param own - The machine of this node. */
export function describeVoters(
  { ledger, peers, record }: QuorumLayer,
  own: Machine | undefined,
  roster: Roster = ledger.roster,
): QuorumVoter[] {
  const { voters } = roster
  // A node that has had no need to ask the record itself goes by the word of its peers.
  const usesRecord = (id: number): boolean =>
    record?.usableId === undefined ? peers.known.some(({ status }) => status.record === id) : record.usableId === id
  const isLive = (voter: Machine): boolean =>
    isRecord(voter) ? usesRecord(voter.id) : voter.id === own?.id || peers.on(voter.id).length > 0
  const live = new Set(voters.filter(isLive).map(({ id }) => id))
  return voters.map((voter) => {
    const { name, host } = voter.id === own?.id ? own : (peers.on(voter.id)[0]?.status.machine ?? voter)
    const breaksTies = voter === tieBreakerOf(roster)
    const rest = new Set([...live].filter((id) => id !== voter.id))
    const hasQuorumLeft = isMajority(roster, rest) || rest.has(tieBreakerOf(roster)?.id ?? -1)
    const isCritical = live.has(voter.id) && !hasQuorumLeft
    const { isWitness } = voter
    return { name, host, isLive: live.has(voter.id), isWitness, isRecord: isRecord(voter), breaksTies, isCritical }
  })
}

/** Describes the machines of a roster that a node does not reach. @param own - Its machine. */
export function describeMissingMachines(layer: QuorumLayer, own: Machine, roster: Roster): QuorumVoter[] {
  return describeVoters(layer, own, roster).filter((voter) => !voter.isLive && !voter.isRecord)
}

/** Explains why a node does not reach a quorum of some voters. @param own - Its machine. */
export function describeMissing(layer: QuorumLayer, voters: readonly QuorumVoter[], own: Machine): Problem {
  const missing = voters.filter(({ isLive }) => !isLive)
  const hasVerdict = missing.some((voter) => !voter.isRecord)
  const unreached = hasVerdict ? missing : voters.filter(({ name }) => name !== own.name)
  const liveNames = new Set([own.name, ...layer.peers.heard.map(({ status }) => status.machine.name)])
  const isReplaced = (name: string): boolean => hasVerdict && liveNames.has(name)
  const nameOf = (voter: QuorumVoter): string =>
    voter.isRecord
      ? `the record ${voter.name}`
      : `${isReplaced(voter.name) ? 'the former data directory of ' : ''}${voter.name} (${voter.host})`
  const names = listNames(unreached.map(nameOf))
  if (names === '')
    return { code: 'ERR_NO_QUORUM', message: 'this node cannot store its vote', advice: 'repair its disk' }
  const cause = layer.grounds.hasCurrentCopies ? '' : ', which may have newer data'
  const remedies = [
    'start the missing machines, or repair the network',
    ...(layer.grounds.hasCurrentCopies ? ['if a process hangs, end it'] : []),
    ...describeRegrowth(layer),
    `if they are dead, ${TAKE_OVER}`,
    ...(voters.length <= 2 && !hasWitness(layer) ? [`so that this needs no operator next time, ${ADD_WITNESS}`] : []),
  ]
  return {
    code: 'ERR_NO_QUORUM',
    message: `this node has no quorum, because it cannot reach ${names}${cause}`,
    advice: remedies.join('; '),
  }
}

/** Says what the node waits for, if replacements can take the missing voters' place. */
function describeRegrowth({ ledger, attendance, regrowth, grounds, record }: QuorumLayer): string[] {
  if (record !== undefined && record.servingElsewhere.length > 0) return ['the record shows that they serve']
  const { present } = attendance
  const missing = ledger.voters.filter((voter) => !isRecord(voter) && !present.has(voter.id))
  const disks = missing.filter((voter) => !isDiskless(voter))
  if (missing.length === 0 || disks.some(({ id }) => ledger.machines.get(id)?.isListed !== true)) return []
  const { lackingMachines } = regrowth
  const conditions = [
    disks.length > 0 || grounds.decisiveRecord(present) !== undefined
      ? 'they have been silent for 5 minutes'
      : 'they have been silent for a minute',
    ...(disks.length > 0 ? ['the join name lists only running members'] : []),
    ...(lackingMachines > 0
      ? [`${plural(lackingMachines, 'new machine')} ${lackingMachines === 1 ? 'has' : 'have'} joined`]
      : []),
  ]
  const price = grounds.hasCurrentCopies ? '' : ', but may then give up all keys, which an earlier takeover would keep'
  return [`it goes on by itself once ${conditions.join(' and ')}${price}`]
}

/** Returns whether a cluster has a witness, whether or not that votes or runs now. */
export function hasWitness({ ledger, attendance, record }: QuorumLayer): boolean {
  if (record !== undefined) return true
  const isRecorded = ledger.machines.remaining.some(({ witness }) => witness !== '')
  return isRecorded || attendance.processes.some(({ machine }) => machine.isWitness)
}

/** Explains that a cluster has lost its protection. */
export function describeMissingWitnesses(names: readonly string[]): Problem {
  return {
    code: 'ERR_NO_WITNESS',
    message: `the witness ${listNames(names)} is missing, so the loss of one more machine may stop the maps and singletons`,
    advice: `start it again, or start another; to do without one, run "hearsay remove --prune ${shellQuote(escapeForTerminal(names[0] ?? ''))}"`,
  }
}

/** Explains why a node shares no keys with some members. */
export function describeFork(names: readonly string[]): Problem {
  return {
    code: 'ERR_FOREIGN_CLUSTER',
    message: `a copy of a data directory has taken over beside its original, so this node shares no keys with ${listNames(names)}`,
    advice: 'stop the side whose data you do not want, and move its data directories away before you start it again',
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

/** Explains why a node whose own seeds have answered founds no cluster. */
export function describeVetoers(names: readonly string[]): Problem {
  return {
    code: 'ERR_NO_QUORUM',
    message: `this node knows no cluster, and founds none while these wait for a seed: ${listNames(names)}`,
    advice: 'resume or stop the seeds that they name; each waits for at most a minute',
  }
}

/** Explains why a node has no quorum beside members of another release. */
export function describeOtherVersions(names: readonly string[]): Problem {
  return {
    code: 'ERR_NO_QUORUM',
    message: `this node has no quorum, and these run an incompatible version of hearsay: ${listNames(names)}`,
    advice: 'stop them, and start them with this version',
  }
}

/** Explains why a node that cannot join has no quorum. */
export function describeLockedOut({ message, advice }: Finding): Problem {
  return { code: 'ERR_NO_QUORUM', message: `this node has no quorum, because it cannot join: ${message}`, advice }
}

/** Explains why a node stands back for another. */
export function describeRival(name: string, isCopy: boolean): Problem {
  const cause = isCopy ? `its data directory is a copy of that of ${name}` : `${name} belongs to another cluster`
  const advice = isCopy
    ? 'restart it, and it sets the copied files aside and joins as a new machine'
    : 'stop the machines whose data you do not want, move their data directories away, and start them again; if the others then have no quorum, take over on one of them; or give the two clusters different keys'
  return {
    code: 'ERR_FOREIGN_CLUSTER',
    message: `this node serves no keys, because ${escapeForTerminal(cause)}, and their maps cannot be merged`,
    advice,
  }
}

/** Explains why a node that has founded a second cluster by mistake stands back. */
export function describeFalseStart(name: string): Problem {
  return {
    code: 'ERR_FOREIGN_CLUSTER',
    message: `this node serves no keys, because it founded a cluster before it found that of ${escapeForTerminal(name)}`,
    advice: 'restart it, and it sets its files aside and joins as a new machine',
  }
}

/** Explains why a process does not read its directory's votes yet. */
export const OLDER_PROCESS: Problem = {
  code: 'ERR_NO_QUORUM',
  message: 'this node has no quorum, because processes of an older version of hearsay still use its data directory',
  advice: 'stop them, and this one takes their place',
}

/** Explains why a sole voter at a new address does not serve yet. */
export const MAY_BE_COPY: Problem = {
  code: 'ERR_NO_QUORUM',
  message: 'this node has no quorum, because its data directory may be a copy of that of a seed which has not answered',
  advice: 'resume or stop that seed, or repair DNS; otherwise this node serves its stored keys after a minute',
}
