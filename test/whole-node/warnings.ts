import { type Checker, type History, type Process, seconds, type Warning } from './history.ts'
import { MINUTE } from './plan.ts'
import { hadDiskFault } from './state/disks.ts'

/** Returns whether a fault explains a warning or a finding. */
type Excuse = (history: History, process: Process, warning: Warning) => boolean

/** The checkers of warnings and findings. */
export const WARNING_CHECKERS: readonly Checker[] = [
  { name: 'every warning has a cause', violations: needlessWarnings },
  { name: 'a failing disk is reported', violations: silentDiskFaults },
  { name: 'findings end with their cause', withinMs: 2 * MINUTE, violations: lastingFindings },
]

const hadOutage: Excuse = ({ timeline }, process, { at }) => timeline.around(process, at, at).length > 0
const hadBadDisk: Excuse = (_, process, { at }) => hadDiskFault(process, at, at)
const hasSmallMtu: Excuse = ({ plan }) => plan.mtu !== undefined
const hasLostRights: Excuse = ({ processes }) =>
  processes.some(({ end, leave }) => end !== undefined && (leave?.unconfirmed.length ?? 1) > 0)

/** The warnings that a fault may cause. Any other warning is a failure. */
const WARNINGS: Readonly<Record<string, Excuse>> = {
  // Other checkers judge the result of `leave()` and the quarantines.
  ERR_UNCONFIRMED: (_, { end }) => end !== undefined,
  ERR_STORE_QUARANTINE: (history, { mayQuarantine }, { at }) => mayQuarantine || history.roundAt(at).recoveredAt !== undefined,
  ERR_SNAPSHOT: hadBadDisk,
  ERR_DISK_FULL: hadBadDisk,
  ERR_FILE: hadBadDisk,
  ERR_PATH_MTU: hasSmallMtu,
  ERR_RIGHTS_STRANDED: hasLostRights,
  ERR_MEMBER_LOST: hadOutage,
}

/** The findings whose cause outlasts the faults of a round. */
const FINDINGS: Readonly<Record<string, Excuse>> = {
  ERR_PATH_MTU: hasSmallMtu,
  ERR_RIGHTS_STRANDED: hasLostRights,
  ERR_STORE_QUARANTINE: (_, { view }) =>
    [...(view?.state?.stores.values() ?? [])].some(({ quarantined }) => quarantined?.size !== 0),
}

function* needlessWarnings(history: History): Iterable<string> {
  for (const process of history.processes) {
    for (const warning of process.warnings) {
      if (WARNINGS[warning.code]?.(history, process, warning) !== true)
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
