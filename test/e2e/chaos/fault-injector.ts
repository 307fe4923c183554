import { cpSync, existsSync, lstatSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ChaosCluster, Client } from './chaos-cluster.ts'
import { checkCheckpoint } from './check-state.ts'
import { monotonicNow } from './history.ts'

/** What can happen to a cluster. A partition cuts two clients off from the others; the other faults have one victim. */
export type FaultKind =
  /** `kill -9`, and a start on the same host and disk. */
  | 'restart'
  /** `kill -9`, and a start on another host, with an empty disk. */
  | 'crash'
  /** `kill -9`, and a start with the copy of a disk that was made at the first restart. */
  | 'restore'
  /** A leave while no peer can be reached, and a start on the same host with an empty disk. */
  | 'isolated leave'
  | 'pause'
  | 'partition'
  | 'one-way partition'
  | 'fast clock'
  | 'slow clock'

/** A victim is cut off for this long before it stops, so that it holds the only copy of some writes. */
const ISOLATION_MS = 600
const CHECKPOINT_TIMEOUT_MS = 90_000

/** Applies a fault to the first client, or between the first two and the others. Returns a function that ends it. */
export async function inject(
  cluster: ChaosCluster,
  kind: FaultKind,
  clients: readonly Client[],
): Promise<() => void | Promise<void>> {
  const victim = clients[0] as Client
  switch (kind) {
    case 'pause':
      cluster.sharding.record(victim.number, { type: 'paused' })
      victim.process.signal('SIGSTOP')
      return () => {
        victim.process.signal('SIGCONT')
        cluster.sharding.record(victim.number, { type: 'resumed' })
      }
    case 'fast clock':
    case 'slow clock':
      cluster.command(kind === 'fast clock' ? 'advanceClock' : 'rewindClock', [victim])
      return () => cluster.command(kind === 'fast clock' ? 'rewindClock' : 'advanceClock', [victim])
    case 'partition':
    case 'one-way partition':
      cluster.block(clients.slice(0, 2), clients.slice(2))
      if (kind === 'partition') cluster.block(clients.slice(2), clients.slice(0, 2))
      return () => {
        if (cluster.heal() === 0) throw new Error(`a ${kind} dropped no packet`)
      }
    default:
      return stop(cluster, kind, victim, clients.slice(1))
  }
}

/**
 * Waits until every running client has all writes that have been acknowledged so far.
 *
 * @throws {Error} If one still lacks a write after 90 seconds.
 */
export async function checkpoint(cluster: ChaosCluster): Promise<void> {
  const cutoff = monotonicNow()
  const clients = cluster.running.map(({ number }) => number)
  for (;;) {
    const violations = checkCheckpoint(await cluster.snapshot(), clients, cutoff)
    if (violations.length === 0) return cluster.recordCheckpoint(cutoff)
    const waitedMs = monotonicNow() - cutoff
    if (waitedMs > CHECKPOINT_TIMEOUT_MS) {
      const lines = violations.slice(0, 20).map(({ kind, message }) => `${kind}: ${message}`)
      throw new Error(`a checkpoint failed; the histories are in ${cluster.folder}\n${lines.join('\n')}`)
    }
    await sleep(100 + waitedMs / 8)
  }
}

async function stop(
  cluster: ChaosCluster,
  kind: FaultKind,
  victim: Client,
  others: readonly Client[],
): Promise<() => Promise<void>> {
  await checkpoint(cluster)
  cluster.block([victim], others)
  cluster.block(others, [victim])
  await sleep(ISOLATION_MS)
  if (kind === 'isolated leave') await cluster.leave(victim, 'leaveInHaste')
  else await cluster.kill(victim, kind !== 'restart')
  cluster.heal()
  const { host, disk } = victim
  const backup = join(cluster.folder, 'backup')
  const filter = (path: string): boolean => !lstatSync(path).isSocket() // the locks of the killed process
  if (kind === 'restart' && !existsSync(backup)) cpSync(disk, backup, { recursive: true, filter })
  if (kind === 'restart') return () => cluster.start({ host, disk })
  if (kind !== 'restore') return () => cluster.start(kind === 'crash' ? {} : { host })
  cpSync(backup, `${disk}-restored`, { recursive: true })
  return () => cluster.start({ host, disk: `${disk}-restored` })
}
