import { HearsayError, listNames } from 'hearsay-common'
import type { Finding } from '../../transport/ports.ts'
import { TAKE_OVER } from '../quorum/index.ts'
import type { BaseContext } from '../ring/index.ts'
import type { MapDirectory } from './map-directory.ts'
import type { Replication } from './protocol/replication.ts'

/** How long `findings()` keeps reporting a full map after a write was refused or a session was evicted. */
const FULL_MS = 600_000
/** A map that uses more than this multiple of `maxBytes` has been overfilled by a change of the members. */
const OVERFULL_MULTIPLE = 1.25
/** What to do about a full map. */
export const FULL_ADVICE = 'delete keys, shorten their TTLs, add members, or raise maxBytes or the heap limit'
/** The advice for keys whose copies are all on failed members. */
const AWAITED_ADVICE = {
  quorum: `start them or repair the network; if they are dead, ${TAKE_OVER}, which gives their keys up`,
  none: 'start them or repair the network, or give their keys up with node.remove(name, { prune: true }) or "hearsay remove --prune"',
}

/** How far this node has come in opening its copy on the disk, or why that has failed. */
export type DiskState = 'none' | 'opening' | 'full' | 'open' | HearsayError

/** The settings of the map that its findings depend on. */
export interface FindingOptions {
  readonly backups: number
  readonly storage: { readonly directory: MapDirectory } | undefined
}

/** Describes the problems of one map on this node, as findings, warnings and errors. */
export class MapFindings {
  readonly #context: BaseContext
  readonly #replication: Replication
  readonly #options: FindingOptions
  /** The ids of the members whose absence has been reported. */
  #away: ReadonlySet<number> = new Set()
  /** The latest finding about the map being full, such as a refused write, and when it occurred. */
  #full: (Finding & { readonly at: number }) | undefined

  constructor(context: BaseContext, replication: Replication, options: FindingOptions) {
    this.#context = context
    this.#replication = replication
    this.#options = options
  }

  /** Returns the error for a key whose shard is `unavailable`. */
  unavailable(): HearsayError {
    const problem = `all copies of a key in ${this.#context.settings.subject} are on members that have failed, or have closed the map`
    return new HearsayError('ERR_UNAVAILABLE', `${problem} (${this.#listAwaited()}): ${this.#advice}`)
  }

  /** Returns the error for a backup during which the map has lost keys. */
  lostMeanwhile(): HearsayError {
    const problem = `${this.#context.settings.subject} has lost keys during the backup, because their holders are gone or unreachable`
    return new HearsayError(
      'ERR_UNAVAILABLE',
      `${problem}: keep the earlier backup, and write the next to another file`,
    )
  }

  /** Reports a consequence of the map being full, as a finding and as a warning. */
  onFull(problem: string, advice: string = FULL_ADVICE): void {
    const { settings, host, warn } = this.#context
    this.#full = { code: 'ERR_STORE_FULL', message: `${settings.subject} ${problem}`, advice, at: host.elapsed() }
    warn('ERR_STORE_FULL', `it ${problem}: ${advice}`)
  }

  /** Describes what the map waits for, if that has to do with a disk. */
  describeWait(isOpening: boolean): string | undefined {
    const busy = this.#options.storage?.directory.busy
    if (isOpening && this.#context.ownership.hasJoined) return 'it has not opened its copy on the disk yet'
    const failed = this.#replication.change.participants.find(
      ({ link }) => link.hasDiskFailed && !this.#replication.primary.isExcused(link),
    )
    if (failed !== undefined) return `the disk of ${failed.link.name} is full or broken: repair it, or stop that member`
    const { change, isWaitingForDisks, hasUnavailable } = this.#replication
    if (hasUnavailable && (change.isBlocked || isWaitingForDisks) && this.#context.settings.requireQuorum)
      return `it waits for ${this.#listAwaited()}, which may have newer data: ${this.#advice}`
    if (!isWaitingForDisks) return undefined
    if (this.#context.ownership.hasWaitingPeer) return 'another member is still opening the map'
    return busy
      ? `a process that is not a member is using ${busy}`
      : 'it waits for missing members that may have its keys'
  }

  list(disk: DiskState): Finding[] {
    const { settings, ownership, host } = this.#context
    const { backups } = this.#options
    const holders = this.#replication.view?.placement.candidates.length ?? Number.POSITIVE_INFINITY
    const findings = [this.#options.storage?.directory.finding ?? []].flat()
    if (ownership.self.weight > 0 && holders <= backups && disk !== 'open') {
      const message = `${settings.subject} needs ${backups + 1} members for its backups, but has ${holders}, so a crash can lose keys`
      findings.push({
        code: 'ERR_NO_BACKUP',
        message,
        advice: 'start more members that open the map with a weight above 0',
      })
    }
    if (this.#replication.awaited.length > 0)
      findings.push({ code: 'ERR_UNAVAILABLE', message: this.#describeAwaited(), advice: this.#advice })
    const withoutDisk = this.#replication.view?.placement.candidates.filter(({ hasDisk }) => !hasDisk) ?? []
    if (disk === 'open' && withoutDisk.length > 0) {
      const message = `${settings.subject} is not stored on ${listNames(withoutDisk.map(({ name }) => name))}, so a stop can lose keys`
      findings.push({ code: 'ERR_BAD_OPTION', message, advice: 'set dataDir on every member that keeps keys' })
    }
    if (this.#full !== undefined && host.elapsed() - this.#full.at < FULL_MS) {
      const { code, message, advice } = this.#full
      findings.push({ code, message, advice })
    }
    const { account, local, isSettled, isNearlyFull } = this.#replication
    const pools = ['kept', 'counts', 'sessions', 'spare'] as const
    if (this.#full === undefined && isSettled && pools.some((pool) => account.exceeds(pool, 0, OVERFULL_MULTIPLE))) {
      const message = `${settings.subject} does not fit: it uses ${local.bytes} bytes on this node, which is more than its limit`
      findings.push({ code: 'ERR_STORE_FULL', message, advice: FULL_ADVICE })
    }
    if (isNearlyFull && !findings.some(({ code }) => code === 'ERR_STORE_FULL'))
      findings.push({
        code: 'ERR_NEARLY_FULL',
        message: `${settings.subject} ${this.#describeUse()}`,
        advice: FULL_ADVICE,
      })
    const { isActive, isHung } = this.#replication.failover
    if (isActive || isHung) {
      const message = `${settings.subject} stores no keys on this node, because its disk ${isHung ? 'hangs' : 'is failing'}`
      findings.push({ code: 'ERR_FILE', message, advice: 'free up space or repair the disk; no restart is needed' })
    }
    if (typeof disk === 'object') {
      const message = `${settings.subject} keeps no keys on this node: ${disk.message}`
      findings.push({ code: 'ERR_FILE', message, advice: 'resolve that, and restart the process' })
    }
    return findings
  }

  onGaveUp(members: readonly string[]): void {
    const problem = `it starts without ${listNames(members)}, whose disks may have newer values: start them if they do`
    this.#context.warn('ERR_UNAVAILABLE', problem)
  }

  onNearlyFull(): void {
    this.#context.warn('ERR_NEARLY_FULL', `it ${this.#describeUse()}: ${FULL_ADVICE}`)
  }

  /** Reports the eviction of a session in use, which logs a user out. */
  onSessionEvicted(): void {
    const advice = 'raise maxBytes or the heap, add members, shorten maxAge, or limit how often a client can log in'
    this.onFull('is full, and logs out the users who have been idle for longest', advice)
  }

  /** Warns when the map starts serving without the keys that are only on missing members' disks. */
  reportAway(isOpening: boolean): void {
    const { awaited, restoredIn, hasUnavailable } = this.#replication
    if (hasUnavailable || restoredIn === undefined || isOpening) return // this node may be bringing them back
    if (awaited.some(({ id }) => !this.#away.has(id)))
      this.#context.warn(
        'ERR_UNAVAILABLE',
        `the keys on the disks of ${this.#listAwaited()} are empty until those members return`,
      )
    this.#away = new Set(awaited.map(({ id }) => id))
  }

  get #advice(): string {
    return AWAITED_ADVICE[this.#context.settings.requireQuorum ? 'quorum' : 'none']
  }

  #describeUse(): string {
    const { usedBytes, maxBytes } = this.#replication.account
    return `is nearly full: ${Math.floor((100 * usedBytes) / maxBytes)}% of its budget of ${Math.floor(maxBytes)} bytes is in use`
  }

  #listAwaited(): string {
    return listNames(this.#replication.awaited.map(({ name }) => name))
  }

  #describeAwaited(): string {
    return `${this.#context.settings.subject} has keys whose only copies are on failed members: ${this.#listAwaited()}`
  }
}
