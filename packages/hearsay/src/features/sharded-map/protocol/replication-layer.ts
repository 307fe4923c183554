import type { Env, PeerId } from '../../../core/env.ts'
import type { Layer } from '../../../core/layer.ts'
import type { ShardOwnership } from '../../../core/ports.ts'
import type { Account } from './budget.ts'
import type { ReplicationBatch, ReplicationEvent } from './protocol.ts'
import type { ReplicationOwner } from './replica-context.ts'
import { Replication } from './replication.ts'

/** Runs one {@link Replication} per open map. */
export class ReplicationLayer implements Layer<ReplicationBatch> {
  readonly eventTypes: readonly string[] = []
  readonly #env: Env<ReplicationBatch, ReplicationEvent>
  readonly #byRing = new Map<string, Replication>()
  readonly #accounts = new Set<Account>()
  #lastId = 0

  constructor(env: Env<ReplicationBatch, ReplicationEvent>) {
    this.#env = env
  }

  open(ownership: ShardOwnership, owner: ReplicationOwner): Replication {
    const replication = new Replication(this.#env, ownership, owner, this.#accounts, () => ++this.#lastId)
    this.#byRing.set(ownership.ring, replication)
    return replication
  }

  close(ring: string): void {
    this.#byRing.get(ring)?.close()
    this.#byRing.delete(ring)
  }

  start(): void {}

  onMessage(from: PeerId, batch: ReplicationBatch): void {
    this.#byRing.get(batch.ring)?.onBatch(from, batch)
  }

  onTimer(kind: number, key: number): void {
    for (const replication of this.#byRing.values()) if (replication.timerKey === key) replication.onTimer(kind)
  }

  onEvent(): void {}

  checkInvariants(): void {
    for (const replication of this.#byRing.values()) replication.checkInvariants()
  }
}
