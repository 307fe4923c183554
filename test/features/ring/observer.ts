import { setTimeout as sleep } from 'node:timers/promises'
import { monotonicNow } from '../../e2e/chaos/history.ts'
import { entryReader, entryWriter, type Stamped } from '../../support/history-file.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { CheckSize, Report } from '../../verify/check.ts'
import { SHARDING_CHECKERS } from './checkers.ts'
import { pathOf } from './client.ts'
import type { Disturbance, Entry, Observation, ShardingHistory, Snapshot } from './history.ts'

/** The small size shares the CPU with other tests, so it checks no deadline. */
const SLACK_MS: Readonly<Record<CheckSize, number>> = { small: Number.POSITIVE_INFINITY, full: 3000 }
const RECOVERY_TIMEOUT_MS = 90_000

/** The running clients, as the observer needs them. */
export interface ObservedCluster {
  readonly folder: string
  readonly running: readonly { readonly number: number }[]
  /** Tells every running client to take a snapshot. */
  command(command: 'snapshot'): void
  assertRunning(): true
}

/** Collects and judges what the {@link ShardingClient}s of real processes record. */
export class ShardingObserver {
  /** Records what is done to a client. Record `killed` and `paused` before the signal, and `resumed` after it. */
  readonly record: (client: number, observation: Observation) => void
  readonly #cluster: ObservedCluster
  readonly #taskReaders: (() => Entry[])[] = []
  readonly #snapshotReaders = new Map<number, () => Stamped<Snapshot>[]>()
  readonly #tasks: Entry[] = []
  readonly #disturbances: Disturbance[] = []

  constructor(cluster: ObservedCluster) {
    this.#cluster = cluster
    this.record = entryWriter(pathOf(cluster.folder, -1, 'entries'))
  }

  /** Follows the files of a new client. */
  add(client: number): void {
    this.#taskReaders.push(entryReader(pathOf(this.#cluster.folder, client, 'tasks')))
    this.#snapshotReaders.set(client, entryReader(pathOf(this.#cluster.folder, client, 'snapshots')))
  }

  /** Reads the singleton's entries so far. Only those of one client are in order. */
  tasks(): readonly Entry[] {
    for (const read of this.#taskReaders) this.#tasks.push(...read())
    return this.#tasks
  }

  /** Runs `faults`, waits until the cluster has recovered, and records that time as a disturbance. */
  async disturb(what: Pick<Disturbance, 'kind' | 'keys' | 'clients'>, faults: () => Promise<void>): Promise<void> {
    const from = monotonicNow()
    await faults()
    await this.untilAgreed()
    this.#disturbances.push({ ...what, from, to: monotonicNow() })
  }

  /**
   * Waits until the clients agree on the owners, serve their keys and run one task, and returns their snapshots.
   *
   * @throws {Error} If they do not within 90 seconds.
   */
  async untilAgreed(): Promise<Snapshot[]> {
    for (const startedAt = monotonicNow(); ; await sleep(200)) {
      const snapshots = await this.#snapshots()
      const history = { entries: [], disturbances: [], snapshots, slackMs: 0 }
      const [first] = SHARDING_CHECKERS.flatMap((each) => (each.isEventual ? [...each.violations(history)] : []))
      if (first === undefined) return snapshots
      if (monotonicNow() - startedAt > RECOVERY_TIMEOUT_MS)
        throw new Error(`the clients do not agree: ${first}; the histories are in ${this.#cluster.folder}`)
    }
  }

  /** Applies all checkers, once the clients have stopped their requests. Returns the history unless it has violations. */
  async judge(size: CheckSize, report: Report, isExclusive = false): Promise<ShardingHistory | undefined> {
    const snapshots = await this.untilAgreed()
    const paths = [-1, ...this.#snapshotReaders.keys()].map((client) => pathOf(this.#cluster.folder, client, 'entries'))
    const entries = inOrder([...this.tasks(), ...paths.flatMap((path) => entryReader<Entry>(path)())])
    const history = { entries, disturbances: this.#disturbances, snapshots, slackMs: SLACK_MS[size], isExclusive }
    const errors: Record<string, number> = {}
    for (const entry of entries) if (entry.type === 'rejected') errors[entry.code] = (errors[entry.code] ?? 0) + 1
    const count = (type: Entry['type']): number => entries.filter((entry) => entry.type === type).length
    report.figure('answered ring requests', count('answered'))
    report.figure('rejected ring requests', count('rejected'), JSON.stringify(errors))
    report.figure('keys handed over', count('received'))
    report.figure('runs of the singleton', count('task started'))
    report.figure('cache reads', count('read'), `with ${count('invalidated')} invalidations`)
    report.expect(count('answered') > 0 && count('received') > 0, 'no key was served and handed over')
    let total = 0
    for (const { name, violations } of SHARDING_CHECKERS) {
      const found = [...violations(history)]
      total += found.length
      for (const text of found.slice(0, 5)) report.expect(false, `${name}: ${text}`)
    }
    report.figure('violations of the ring, singleton and cache', total)
    if (total > 0) report.note(`disturbances: ${JSON.stringify(this.#disturbances)}`)
    return total === 0 ? history : undefined
  }

  async #snapshots(): Promise<Snapshot[]> {
    const cluster = this.#cluster
    const requestedAt = monotonicNow()
    const taken = new Map<number, Snapshot>()
    cluster.command('snapshot')
    await waitUntil('all clients have taken a snapshot', () => {
      for (const { number } of cluster.running) {
        for (const each of this.#snapshotReaders.get(number)?.() ?? [])
          if (each.at > requestedAt) taken.set(number, each)
      }
      return cluster.assertRunning() && taken.size === cluster.running.length
    })
    return [...taken.values()]
  }
}

/** Sorts entries by time. A kill is recorded just before the signal, so it moves behind its victim's last entry. */
function inOrder(entries: readonly Entry[]): Entry[] {
  const lastAt = new Map<number, number>()
  for (const { client, at } of entries) lastAt.set(client, Math.max(at, lastAt.get(client) ?? at))
  return entries
    .map((entry) => (entry.type === 'killed' ? { ...entry, at: (lastAt.get(entry.client) as number) + 0.001 } : entry))
    .sort((a, b) => a.at - b.at)
}
