import type { PeerId } from '../../core/env.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type { RepairProgress } from '../../protocols/guard/index.ts'
import type { MultiplexedStore, ReplicaDifference, StoreMultiplexer } from '../../protocols/state/index.ts'
import { MAX_LISTED_KEYS } from '../../protocols/state/store/key-diff-collector.ts'
import type { DataRepair } from '../partition/partition.ts'

/** One store's progress in a repair round. */
interface StoreProgress {
  readonly repaired: Set<PeerId>
  readonly verified: Set<PeerId>
  /** The peers with which a comparison is queued or running. */
  readonly comparing: Set<PeerId>
}

/**
 * The data and verification phases of partition healing. Each store first compares with every peer, which fetches the
 * records that it lacks. It then compares again until the only differences are writes made after the round started, so
 * that a store under constant load can be verified too.
 */
export class StoreHealing implements DataRepair {
  readonly #context: PluginContext
  readonly #layer: StoreMultiplexer
  readonly #stores: () => readonly MultiplexedStore[]
  #progress = new WeakMap<MultiplexedStore, StoreProgress>()
  #startedAtMs = 0

  /** @param stores - Returns the open stores. */
  constructor(context: PluginContext, layer: StoreMultiplexer, stores: () => readonly MultiplexedStore[]) {
    this.#context = context
    this.#layer = layer
    this.#stores = stores
  }

  get progress(): RepairProgress {
    const stores = this.#stores()
    const remaining = (phase: 'repaired' | 'verified'): number =>
      stores.flatMap((open) => open.peers.live.filter((peer) => !this.#progressOf(open)[phase].has(peer))).length
    return { replicas: stores.length, unrepaired: remaining('repaired'), unverified: remaining('verified') }
  }

  /** Also looks for peers, because a member may have opened a store while it was unreachable. */
  restart(): void {
    this.#progress = new WeakMap()
    this.#startedAtMs = this.#context.host.wallClock()
    for (const { name } of this.#stores()) this.#context.run(() => this.#layer.findPeers(name))
  }

  resume(): void {
    for (const open of this.#stores()) {
      const progress = this.#progressOf(open)
      for (const peer of open.peers.live)
        if (!progress.verified.has(peer) && !progress.comparing.has(peer)) this.#compare(open, peer, progress)
    }
  }

  #compare({ store }: MultiplexedStore, peer: PeerId, { repaired, verified, comparing }: StoreProgress): void {
    const startedAtMs = this.#startedAtMs
    const onCompared = (difference: ReplicaDifference | undefined): void => {
      comparing.delete(peer)
      if (difference === undefined) return
      if (repaired.has(peer) && isNewerThan(difference, startedAtMs)) verified.add(peer)
      repaired.add(peer)
    }
    comparing.add(peer)
    this.#context.run(() => store.compareWith(peer, onCompared))
  }

  #progressOf(open: MultiplexedStore): StoreProgress {
    const progress = this.#progress.get(open) ?? { repaired: new Set(), verified: new Set(), comparing: new Set() }
    this.#progress.set(open, progress)
    return progress
  }
}

/** Returns whether every key that differs has been written since a time. A truncated list proves nothing. */
function isNewerThan({ keys }: ReplicaDifference, sinceMs: number): boolean {
  return (
    keys.length < MAX_LISTED_KEYS &&
    keys.every(({ local, remote }) => Math.max(local?.writtenAt ?? 0, remote?.writtenAt ?? 0) >= sinceMs)
  )
}
