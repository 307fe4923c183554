import type { PeerId } from '../core/env.ts'
import type { Membership, MemberView } from '../core/ports.ts'
import { type HostPort, parseAddress } from './address.ts'
import type { JoinResult, NodeWarning } from './api.ts'
import { findSeeds } from './discovery/find-seeds.ts'
import { isHost } from './discovery/parse-seed.ts'
import type { Seed, SeedSource } from './discovery/seed-source.ts'
import type { Joiner } from './joiner.ts'
import type { RejoinTarget } from './rejoiner.ts'
import type { Runtime } from './runtime.ts'
import type { FormerMembers } from './snapshot/former-members.ts'

/** The components needed to resolve and join seeds. */
export interface SeedJoinDeps {
  readonly runtime: Runtime
  readonly membership: Membership
  readonly joiner: Joiner
  readonly warn: (warning: NodeWarning) => void
}

/** Resolves and joins a node's seeds, including the members recorded in its snapshot. */
export class Seeds implements RejoinTarget {
  readonly #seeds: readonly Seed[]
  readonly #former: FormerMembers | undefined
  readonly #parts: SeedJoinDeps
  /** Set for a node restored from a snapshot, which replays the user events that it missed. */
  #shouldReplay: boolean

  constructor(seeds: readonly Seed[], former: FormerMembers | undefined, parts: SeedJoinDeps) {
    this.#seeds = seeds
    this.#former = former
    this.#parts = parts
    this.#shouldReplay = former?.isEmpty === false
  }

  /** Whether there are no seeds and no members from a snapshot. */
  get isEmpty(): boolean {
    return this.#seeds.length === 0 && this.#former?.isEmpty !== false
  }

  /** Registers this node with the discovery sources that support announcing. */
  announce(): void {
    const { book, env } = this.#parts.runtime
    for (const source of this.#sources) source.announce?.(parseAddress(book.describe(env.self)))
  }

  close(): void {
    for (const source of this.#sources) source.close?.()
  }

  isAlone(): boolean {
    return this.#parts.membership.liveCount <= 1
  }

  async joinSeeds(force: boolean): Promise<JoinResult> {
    const { runtime, joiner, warn } = this.#parts
    const seeds = this.#seeds
    const hosts = seeds.every(isHost) ? seeds : await runtime.trackExternal(findSeeds(seeds, warn))
    const peers = await joiner.resolveAll([...hosts, ...this.#formerHosts()])
    const live = this.#livePeers()
    const result = await joiner.joinPeers(
      peers.filter((peer) => force || !live.has(peer)),
      { replay: this.#shouldReplay },
    )
    if (result.joined.length > 0) this.#shouldReplay = false
    return result
  }

  schedule(delayMs: number, action: () => void): () => void {
    return this.#parts.runtime.schedule(delayMs, action)
  }

  jitter(): number {
    return this.#parts.runtime.env.random() / 0x100000000
  }

  get #sources(): readonly SeedSource[] {
    return this.#seeds.filter((seed): seed is SeedSource => !isHost(seed))
  }

  #formerHosts(): readonly HostPort[] {
    const { book } = this.#parts.runtime
    const live = new Set([...this.#livePeers()].map((peer) => book.describe(peer)))
    return this.#former?.next(this.isAlone() ? undefined : live).map((address) => parseAddress(address)) ?? []
  }

  #livePeers(): ReadonlySet<PeerId> {
    return new Set([...this.#parts.membership.members()].filter(isLive).map(({ peer }) => peer))
  }
}

function isLive({ state }: MemberView): boolean {
  return state === 'alive' || state === 'suspect'
}
