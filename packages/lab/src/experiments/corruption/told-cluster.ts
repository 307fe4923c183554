import { decodeUtf8, encodeUtf8 } from '../../../../hearsay/src/base/utf8.ts'
import { simWire } from '../../../../hearsay/src/codec/index.ts'
import type { Env } from '../../../../hearsay/src/core/env.ts'
import type { Layer } from '../../../../hearsay/src/core/layer.ts'
import { Stack } from '../../../../hearsay/src/core/stack.ts'
import { SWIM_TAGS } from '../../../../hearsay/src/core/tags.ts'
import { nodeName } from '../../../../hearsay/src/protocols/membership/serf/node-stack.ts'
import type { Versions } from '../../../../hearsay/src/protocols/membership/swim/messages.ts'
import { swimOptions } from '../../../../hearsay/src/protocols/membership/swim/options.ts'
import { Swim } from '../../../../hearsay/src/protocols/membership/swim/swim.ts'
import { Simulation } from '../../../../hearsay/src/sim/index.ts'
import { introduce } from '../cluster/introduce.ts'
import { type Aim, OneFlip } from './one-flip.ts'

/** Who tells something new of itself. */
const TELLER = 0
const NEWS = 'role=store'
/** Everybody knows everybody from the beginning, as incarnation 1. */
const NEWS_INCARNATION = 2

/** A cluster, and what happens to it. */
export interface ToldOptions extends Pick<Aim, 'carrier' | 'bit'> {
  readonly seed: number
  readonly nodes: number
  /** What all members understand: from memberlist's version 5 on gossip has checksums. */
  readonly versions: Versions
}

/** SWIM as it ships, every message in bytes. One member tells something new, and one bit of it is flipped on the way. */
export class ToldCluster {
  readonly #sim: Simulation
  readonly #swims: Swim[] = []
  readonly #versions: Versions
  readonly #flip: OneFlip
  readonly #deceived = new Set<Swim>()

  constructor({ seed, nodes, versions, carrier, bit }: ToldOptions) {
    const { wire, sizeOf, packetBudget } = simWire(nodes)
    this.#versions = versions
    this.#flip = new OneFlip(wire, { node: nodeName(TELLER), incarnation: NEWS_INCARNATION, carrier, bit })
    this.#sim = new Simulation({
      ...{ seed, sizeOf, packetBudget, trace: 'off' },
      network: { corruption: 1 },
      wire: this.#flip,
    })
    for (let i = 0; i < nodes; i++) this.#sim.addNode((env) => this.#make(env))
    for (const swim of this.#swims) introduce(swim, nodes, versions)
  }

  /** The news is told, and hit. @returns the share of the others that came to believe something false */
  tell(): number {
    this.#swims[TELLER]?.setMeta(encodeUtf8(NEWS))
    this.#sim.runUntil(() => this.#flip.hasHit, MAX_MS, LOOK_MS)
    this.#sim.runUntil(() => this.#look() === this.#swims.length - 1, SPREAD_MS, LOOK_MS)
    return this.#flip.hasHit ? this.#deceived.size / (this.#swims.length - 1) : Number.NaN
  }

  /** Goes on for three minutes at most. @returns whether nobody believes anything false any more */
  recovers(): boolean {
    return this.#sim.runUntil(() => !this.#swims.some((swim) => this.#isDeceived(swim)), MAX_MS, 1000)
  }

  #make(env: Env): Layer {
    const stack = new Stack(env)
    const identity = { node: nodeName(env.self), versions: this.#versions }
    this.#swims[env.self] = stack.add(SWIM_TAGS, (own) => new Swim(own, swimOptions(), identity))
    return stack
  }

  /** @returns how many have been deceived so far */
  #look(): number {
    this.#swims.forEach((swim, i) => {
      if (i !== TELLER && this.#isDeceived(swim)) this.#deceived.add(swim)
    })
    return this.#deceived.size
  }

  /** Whether a node knows somebody who does not exist, or something of the teller that it never said. */
  #isDeceived(swim: Swim): boolean {
    const told = swim.find(nodeName(TELLER))
    if (swim.memberCount !== this.#swims.length || told?.peer !== TELLER || told.state !== 'alive') return true
    const isSaid = told.meta.length === 0 || decodeUtf8(told.meta) === NEWS
    const isPast = told.incarnation <= (this.#swims[TELLER] as Swim).incarnation
    return !isSaid || !isPast || told.versions.join() !== this.#versions.join()
  }
}

/** Eager gossip has a round every 20 ms. */
const LOOK_MS = 10
/** Five times what news takes to reach everybody. */
const SPREAD_MS = 1500
const MAX_MS = 180_000
