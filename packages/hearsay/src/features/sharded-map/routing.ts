import type { Connections } from './connections.ts'
import type { Holder } from './holder.ts'
import type { MapService } from './map-service.ts'
import type { Request, RequestAttempt } from './request.ts'

/** A member that has not answered for this long is slow. */
export const SLOW_MS = 150

/** Chooses the holders that a map's requests go to. */
export class Routing {
  readonly #holder: Holder
  readonly #service: MapService
  readonly #connections: Connections

  constructor(holder: Holder, service: MapService, connections: Connections) {
    this.#holder = holder
    this.#service = service
    this.#connections = connections
  }

  /** Returns the time until all members that a request waits for are slow. */
  untilSlow({ attempts }: Request): number {
    let leftMs = 0
    for (const { member } of attempts) leftMs = Math.max(leftMs, SLOW_MS - this.#connections.silentMs(member))
    return leftMs
  }

  /**
   * Chooses the member to send a request to. A write goes to the key's owner. A read prefers this node, and then the
   * members with a copy that are not slow.
   */
  choose({ shard, sequence, first, attempts, refusals }: Request): string | undefined {
    const { context, shards } = this.#holder
    const owner = context.ownership.placement.owner(shard)?.name
    if (sequence > 0) return attempts.length + refusals.length === 0 ? owner : undefined
    const self = context.ownership.self.name
    const holders = shards.view?.holdersOf(shard) ?? []
    const ownRank = this.#service.needsOwner(shard, first.key, first.operation) ? 2 : 3
    let best: string | undefined
    let bestRank = 0
    for (let i = -1; i < holders.length; i++) {
      const name = i < 0 ? owner : holders[i]?.name
      if (name === undefined || name === best || refusals.includes(name) || isAsked(attempts, name)) continue
      const rank = name === self ? ownRank : this.#isSlow(name) ? 1 : 2
      if (rank <= bestRank) continue
      best = name
      bestRank = rank
    }
    return best
  }

  #isSlow(member: string): boolean {
    return this.#connections.silentMs(member) >= SLOW_MS
  }
}

function isAsked(attempts: readonly RequestAttempt[], member: string): boolean {
  for (const attempt of attempts) if (attempt.member === member) return true
  return false
}
