import type { Env, PeerId } from '../../../core/env.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { STORE_TAGS } from '../../../core/tags.ts'
import type { Asked, Copies } from './copies.ts'
import type { News, StoreMessage } from './messages.ts'
import type { Outlet } from './outlet.ts'
import { inPortions } from './portions.ts'
import type { Change } from './records.ts'

/**
 * As long as others are no more than so many times the fanout, the writer tells all of them (direct mail: Demers et al.
 * 1987, section 1.2): each hears of a write once, and not `fanout` times. Our choice: more would burden a node that writes
 * much.
 */
const MAILED = 4
const NOBODY: Asked = { turn: 0, others: 0 }

/** What a {@link Herald} needs of the layer that it is part of. */
export interface HeraldHost {
  readonly sampler: PeerSampler
  readonly outlet: Outlet
  readonly copies: Copies
  /** Peers to whom a node passes on what it has heard. */
  readonly fanout: number
}

/** Tells others what is new here. Whoever is not reached finds out by itself, so nothing waits for the budget. */
export class Herald {
  readonly #env: Env<StoreMessage>
  readonly #host: HeraldHost

  constructor(env: Env<StoreMessage>, host: HeraldHost) {
    this.#env = env
    this.#host = host
  }

  /** What was written here. Who waits for copies is told by those who get it first. */
  publish(changes: readonly Change[]): void {
    const { sampler, copies, fanout } = this.#host
    const others = sampler.neighbours.length
    const isMailed = others <= MAILED * fanout
    const peers = sampler.sample(isMailed ? others : fanout)
    const portions = [...inPortions(recordsOf(changes))]
    const asked = portions.length === 1 ? copies.ask(changes, this.#env.random()) : NOBODY // of several one may be lost
    for (const records of portions) this.#send(peers, { records, isMailed }, asked)
  }

  /** What others have written. What is large is passed on by its writer only. */
  passOn(changes: readonly Change[]): void {
    const { sampler, fanout } = this.#host
    const small = recordsOf(changes).filter(({ length }) => length <= this.#env.packetBudget)
    for (const records of inPortions(small)) this.#send(sampler.sample(fanout), { records, isMailed: false }, NOBODY)
  }

  #send(peers: readonly PeerId[], what: Pick<News, 'records' | 'isMailed'>, { turn, others }: Asked): void {
    const { outlet } = this.#host
    if (outlet.waitMs > 0) return
    const news: News = { tag: STORE_TAGS.news, turn: 0, ...what }
    const asking: News = { ...news, turn }
    for (const [i, peer] of peers.entries()) outlet.send(peer, i < others ? asking : news)
  }
}

/** Of each key the last one. */
function recordsOf(changes: readonly Change[]): Uint8Array[] {
  const latest = new Map(changes.map(({ key, after }) => [key, after?.bytes]))
  return [...latest.values()].filter((record) => record !== undefined)
}
