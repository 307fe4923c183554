import { type Checker, type History, type Process, seconds, type Warning } from './history.ts'
import { MINUTE, SECOND } from './plan.ts'
import { hadDiskFault } from './state/disk-faults.ts'
import { ALL_CAUSES, type CauseKind, OUTAGES } from './timeline.ts'

/** Returns whether a fault explains a warning or a finding. */
type Excuse = (history: History, process: Process, warning: Warning) => boolean

/** The checkers of warnings and findings. */
export const WARNING_CHECKERS: readonly Checker[] = [
  { name: 'every warning has a cause', violations: needlessWarnings },
  { name: 'a failing disk is reported', violations: silentDiskFaults },
  { name: 'findings end with their cause', withinMs: 2 * MINUTE, violations: lastingFindings },
]

/** How long an attempt can take that began during a fault: the stream timeout. */
const ATTEMPT_MS = 10 * SECOND

/** Excuses a warning during some causes between the node and the member that it names, or else any member. */
function during(kinds: readonly CauseKind[]): Excuse {
  return ({ timeline }, process, { peer, at }) =>
    timeline
      .around(process, at - ATTEMPT_MS, at, kinds)
      .some(({ a, b }) => peer === undefined || (a === process ? b : a).address === peer)
}

function either(one: Excuse, other: Excuse): Excuse {
  return (...args) => one(...args) || other(...args)
}

/** Some member was unreachable, not necessarily from this node. */
const duringAnyOutage: Excuse = ({ timeline }, _, { at }) =>
  timeline.causes.some(({ kind, from, to }) => OUTAGES.includes(kind) && from <= at && to >= at)
/** For the warnings that sum up a minute of dropped traffic. */
const hadOutageInLastMinute: Excuse = ({ timeline }, process, { at }) =>
  timeline.around(process, at - MINUTE, at).length > 0
const hasDuplication: Excuse = ({ plan }) => plan.tunables?.['network.duplication'] !== undefined
const hadBadDisk: Excuse = (_, process, { at }) => hadDiskFault(process, at, at)
const hasSmallMtu: Excuse = ({ plan }) => plan.mtu !== undefined
const hasLostRights: Excuse = ({ processes }) =>
  processes.some(({ end, leave }) => end !== undefined && (leave?.unconfirmed.length ?? 1) > 0)
/** Without encryption, a damaged packet can be refused with any code, or name the wrong address. */
const isAboutCorruption: Excuse = (history, _, { at }) =>
  history.roundAt(at).faults.some(({ kind }) => kind === 'corruption')
/** A write keeps the time of its writer's clock, and can arrive after that was corrected. */
const hadSkew: Excuse = ({ skews }, _, { at }) => skews.some(({ from }) => from <= at)

/** Some member still lists an earlier process with the same name. */
const hasListedNamesake: Excuse = ({ processes, timeline }, process, { at }) =>
  processes.some(
    (other) => other !== process && other.name === process.name && timeline.around(other, at, at).length > 0,
  )

/** Returns whether a process has ended at or after `since`, and that looked like a partition to some member. */
function endedInSilence({ timeline }: Pick<History, 'timeline'>, process: Process, since: number): boolean {
  const { end } = process
  if (end === undefined || end.at < since - MINUTE) return false // detection can take up to that minute
  if (end.how === 'power cut') return true
  return timeline.around(process, since, end.at + MINUTE, ['partition', 'pause', 'heavy loss']).length > 0
}

/** The warnings that a fault may cause. Any other warning is a failure. */
const WARNINGS: Readonly<Record<string, Excuse>> = {
  // Other checkers judge the result of `leave()` and the quarantines. A trial of limits closes the last replica.
  ERR_UNCONFIRMED: (_, { end }, { message }) => end !== undefined || message.includes('"limits-'),
  ERR_STORE_QUARANTINE: ({ ledger }) => ledger.writes.some(({ wasQuarantined }) => wasQuarantined),
  ERR_FILE: hadBadDisk,
  ERR_DISK_FULL: hadBadDisk,
  ERR_PATH_MTU: hasSmallMtu,
  ERR_CLOCK_SKEW: hadSkew,
  ERR_STORE_REJECTED: (history, process, warning) =>
    history.plan.isStrict === true && hadSkew(history, process, warning),
  ERR_RIGHTS_STRANDED: either(hasLostRights, duringAnyOutage),
  ERR_TRANSPORT_DOWN: either(during(ALL_CAUSES), hasSmallMtu),
  ERR_RELAYED: during(ALL_CAUSES),
  ERR_MEMBER_LOST: duringAnyOutage,
  ERR_UNREACHABLE: hadOutageInLastMinute,
  ERR_NOT_A_MEMBER: hadOutageInLastMinute,
  ERR_REPLAYED: hasDuplication,
  ERR_UNPROVEN_MEMBERS: during(OUTAGES),
  ERR_HANDOFF_TIMEOUT: duringAnyOutage,
  ERR_NO_SEED: ({ timeline }, process, { at }) =>
    process.firstSeeds.some(({ end }) => end !== undefined && end.at <= at) ||
    timeline.around(process, at - ATTEMPT_MS, at, ALL_CAUSES).length > 0,
  ERR_NO_QUORUM: ({ timeline, processes }, _, { at }) =>
    timeline.causes.some(({ kind, from, to }) => OUTAGES.includes(kind) && from <= at && to >= at - MINUTE) ||
    processes.some(
      ({ end, leave }) => end !== undefined && leave === undefined && end.at <= at && end.at >= at - MINUTE,
    ),
  ERR_SINGLETON_FAILED: (history, process, warning) =>
    warning.message.includes('paused') && during(['pause'])(history, process, warning),
  ERR_NAME_CONFLICT: hasListedNamesake,
  ERR_JOIN_REFUSED: hasListedNamesake,
}

/** The findings whose cause outlasts the faults of a round. */
const FINDINGS: Readonly<Record<string, Excuse>> = {
  // The caches wait five minutes for a failed member, also after one that went silent has been restarted. So does a
  // cluster that was replaced during an outage.
  ERR_CACHE_UNCONFIRMED: ({ live, processes, timeline }, process, { at, message }) =>
    process.view?.members.some(({ status }) => status === 'failed') === true ||
    processes.some((other) => message.includes(other.name) && endedInSilence({ timeline }, other, at - 5 * MINUTE)) ||
    (live.every(({ settledAt = at }) => settledAt > process.startedAt) &&
      timeline.causes.some(({ kind, to }) => OUTAGES.includes(kind) && to >= at - 5 * MINUTE)),
  ERR_MAILBOX_EXPIRED: hadSkew, // the application discards nothing
  ERR_NO_BACKUP: ({ map, live }) => live.length <= (map?.setup.backups ?? 0),
  ERR_UNAVAILABLE: ({ map, processes }) =>
    processes.filter(({ end }) => (end?.how ?? 'leave') !== 'leave').length > (map?.setup.backups ?? Infinity),
  ERR_REPLAYED: hasDuplication,
  ERR_PATH_MTU: hasSmallMtu,
  ERR_RIGHTS_STRANDED: hasLostRights,
  ERR_STORE_QUARANTINE: (_, { view }) =>
    [...(view?.state?.stores.values() ?? [])].some(({ quarantined }) => quarantined?.size !== 0),
}

function* needlessWarnings(history: History): Iterable<string> {
  for (const process of history.processes) {
    for (const warning of process.warnings) {
      if (![WARNINGS[warning.code], isAboutCorruption].some((excuse) => excuse?.(history, process, warning)))
        yield `${process.name} warned at ${seconds(warning.at)}: ${warning.code} ${warning.message}`
    }
  }
}

function* silentDiskFaults({ processes }: History): Iterable<string> {
  for (const { name, diskFaults } of processes) {
    for (const { to, hasRefusedWrite, findings } of diskFaults) {
      if (hasRefusedWrite && findings.length === 0) yield `${name} refused writes, but had no finding at ${seconds(to)}`
    }
  }
}

function* lastingFindings(history: History): Iterable<string> {
  for (const process of history.live) {
    for (const { code, message } of process.view?.findings ?? []) {
      if (FINDINGS[code]?.(history, process, { code, message, at: process.view?.at ?? 0 }) !== true)
        yield `${process.name} still reports ${code} ${message}`
    }
  }
}
