import { decodeUtf8, encodeUtf8 } from 'hearsay-common'
import type { Simulation, Swim, Versions, Wire } from 'hearsay/unstable'
import { introduce } from '../../layers/introduce.ts'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { mountSwim, nodeName } from '../../layers/membership.ts'
import { type FlipTarget, BitFlipWire } from './bit-flip-wire.ts'

/** The index of the member that updates its metadata. */
const PUBLISHER = 0
const NEW_META = 'role=store'
/** The incarnation number of the metadata update. All members start at incarnation 1. */
const UPDATE_INCARNATION = 2

/** Options for {@link BitFlipCluster}. */
export interface BitFlipOptions extends Pick<FlipTarget, 'carrier' | 'bit'> {
  readonly seed: number
  readonly nodes: number
  /**
   * The protocol versions that all members advertise. Gossip has checksums in memberlist protocol version 5 and later.
   */
  readonly versions: Versions
}

/**
 * A SWIM cluster with real message encoding. One member publishes an update, and one bit of the update is flipped in
 * transit.
 */
export class BitFlipCluster {
  readonly #sim: Simulation
  readonly #swims: readonly Swim[]
  readonly #versions: Versions
  #flip: BitFlipWire | undefined
  readonly #corrupted = new Set<Swim>()

  constructor({ seed, nodes, versions, carrier, bit }: BitFlipOptions) {
    const target = { node: nodeName(PUBLISHER), incarnation: UPDATE_INCARNATION, carrier, bit }
    const wrapWire = (wire: Wire): Wire => (this.#flip = new BitFlipWire(wire, target))
    const { sim, layers } = new LayerCluster(
      { seed, nodes, trace: 'off', network: { corruption: 1 }, encodes: true, wrapWire },
      (stack) => mountSwim(stack, { versions }),
    ).start()
    this.#sim = sim
    this.#swims = layers
    this.#versions = versions
    for (const swim of this.#swims) introduce(swim, nodes, versions)
  }

  /** Publishes the update, flips the bit, and returns the share of the other members whose state became corrupt. */
  publishUpdate(): number {
    this.#swims[PUBLISHER]?.setMeta(encodeUtf8(NEW_META))
    this.#sim.runUntil(() => this.#hasFlipped, MAX_MS, POLL_MS)
    this.#sim.runUntil(() => this.#poll() === this.#swims.length - 1, SPREAD_MS, POLL_MS)
    return this.#hasFlipped ? this.#corrupted.size / (this.#swims.length - 1) : Number.NaN
  }

  /** Runs for up to three minutes, and returns whether every member's state is correct again. */
  recovers(): boolean {
    return this.#sim.runUntil(() => !this.#swims.some((swim) => this.#isCorrupted(swim)), MAX_MS, 1000)
  }

  get #hasFlipped(): boolean {
    return this.#flip?.hasFlipped === true
  }

  /** Checks all members for corrupt state. Returns how many members have failed this or an earlier check. */
  #poll(): number {
    this.#swims.forEach((swim, i) => {
      if (i !== PUBLISHER && this.#isCorrupted(swim)) this.#corrupted.add(swim)
    })
    return this.#corrupted.size
  }

  /**
   * Returns whether a node's member list is corrupt. A corrupt list has a nonexistent member, or shows the update's
   * publisher in the wrong state.
   */
  #isCorrupted(swim: Swim): boolean {
    const record = swim.find(nodeName(PUBLISHER))
    if (swim.memberCount !== this.#swims.length || record?.peer !== PUBLISHER || record.state !== 'alive') return true
    const isKnownMeta = record.meta.length === 0 || decodeUtf8(record.meta) === NEW_META
    const isKnownIncarnation = record.incarnation <= (this.#swims[PUBLISHER] as Swim).incarnation
    return !isKnownMeta || !isKnownIncarnation || record.versions.join() !== this.#versions.join()
  }
}

/** The interval between checks of the members' state. It is shorter than the 20 ms between rounds of eager gossip. */
const POLL_MS = 10
/** How long to wait for an update to spread. Reaching every member takes about a fifth of this time. */
const SPREAD_MS = 1500
const MAX_MS = 180_000
