import { type HostPort, parseAddress } from '../base/address.ts'
import { HearsayError, type NodeWarning } from '../base/errors.ts'
import { formatHostPort } from '../base/ip.ts'
import type { PeerId } from '../core/env.ts'
import type { Membership } from '../core/ports.ts'
import type { NodeHost } from '../host/host.ts'
import type { SeedSource } from '../host/seed-source.ts'
import type { JoinResult } from './api.ts'
import type { Joiner } from './joiner.ts'
import type { PluginMembership } from './plugin.ts'
import type { RejoinTarget } from './rejoiner.ts'
import { DEFAULT_PORT } from './settings.ts'

/** The limit per source. A few seeds are enough, because each one returns the full member list. */
const MAX_SEEDS = 100

/** Limits the joins that a flood of probes can cause. */
const PROBER_JOIN_INTERVAL_MS = 1000

type ExtraSeeds = Parameters<PluginMembership['addSeeds']>[0]

/** Resolves and joins a node's seeds, including those that plugins add. */
export class Seeds implements RejoinTarget {
  /** The configured seeds. A plain address is a source that always finds itself. */
  readonly sources: readonly SeedSource[]
  readonly #host: NodeHost
  readonly #membership: Membership
  readonly #joiner: Joiner
  readonly #warn: (warning: NodeWarning) => void
  readonly #extras: ExtraSeeds[] = []
  /** Set for a node that has been a member before, which replays the user events that it missed. */
  #shouldReplay = false
  #nextProberJoinAt = 0

  /** @throws {HearsayError} If a seed is malformed. */
  constructor(
    seeds: readonly string[],
    host: NodeHost,
    membership: Membership,
    joiner: Joiner,
    warn: (warning: NodeWarning) => void,
  ) {
    this.sources = seeds.map((seed) => host.seedSource(seed, DEFAULT_PORT) ?? fixedSeed(seed))
    this.#host = host
    this.#membership = membership
    this.#joiner = joiner
    this.#warn = warn
  }

  get isEmpty(): boolean {
    return this.sources.length === 0 && this.#extras.length === 0
  }

  add(next: ExtraSeeds): void {
    this.#extras.push(next)
    this.#shouldReplay = true
  }

  /** Loads the optional packages that the sources need. */
  async load(): Promise<void> {
    for (const source of this.sources) await source.load?.()
  }

  /** Registers this node with the discovery sources that support announcing. */
  announce(): void {
    const { book, self } = this.#host.network
    for (const source of this.sources) source.announce?.(parseAddress(book.describe(self)))
  }

  close(): void {
    for (const source of this.sources) source.close?.()
  }

  isAlone(): boolean {
    return this.#membership.liveCount <= 1
  }

  async joinSeeds(force: boolean): Promise<JoinResult> {
    const found = await this.#host.track(findSeeds(this.sources, this.#warn))
    const peers = await this.#joiner.resolveAll([...found, ...this.#extraHosts()])
    const live = this.#livePeers()
    const result = await this.#joiner.joinPeers(
      peers.filter((peer) => force || !live.has(peer)),
      { replay: this.#shouldReplay },
    )
    if (result.joined.length > 0) this.#shouldReplay = false
    return result
  }

  /**
   * Joins a member that still lists a previous instance of this node. A first node has no seeds, so after a quick restart
   * it would answer probes, and seem alive, without being in the cluster until the next push-pull reached it.
   */
  joinProber(prober: PeerId): void {
    const now = this.#host.now()
    if (now < this.#nextProberJoinAt) return
    this.#nextProberJoinAt = now + PROBER_JOIN_INTERVAL_MS
    this.#host.defer(() => void this.#joiner.joinPeers([prober], { replay: this.#shouldReplay }))
  }

  schedule(delayMs: number, action: () => void): () => void {
    return this.#host.schedule(delayMs, action)
  }

  jitter(): number {
    return this.#host.random() / 0x100000000
  }

  #extraHosts(): readonly HostPort[] {
    if (this.#extras.length === 0) return []
    const { book } = this.#host.network
    const live = this.isAlone() ? undefined : new Set([...this.#livePeers()].map((peer) => book.describe(peer)))
    return this.#extras.flatMap((next) => next(live)).map((address) => parseAddress(address))
  }

  #livePeers(): ReadonlySet<PeerId> {
    const live = [...this.#membership.members()].filter(({ state }) => state === 'alive' || state === 'suspect')
    return new Set(live.map(({ peer }) => peer))
  }
}

/** Returns the addresses from all sources. A source that fails produces a warning and no addresses. */
export async function findSeeds(
  sources: readonly SeedSource[],
  warn: (warning: NodeWarning) => void,
): Promise<readonly HostPort[]> {
  const found = sources.map(async (source) => {
    try {
      return (await source.find()).slice(0, MAX_SEEDS)
    } catch (error) {
      if (!(error instanceof HearsayError)) throw error
      warn({ code: error.code, message: error.message, peer: source.text })
      return []
    }
  })
  return (await Promise.all(found)).flat()
}

function fixedSeed(text: string): SeedSource {
  const address = parseAddress(text, DEFAULT_PORT)
  return { text: formatHostPort(address.host, address.port), find: () => Promise.resolve([address]) }
}
