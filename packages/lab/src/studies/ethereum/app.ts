import { EventEmitter } from 'node:events'
import { type Gossipsub, gossipsub } from 'hearsay-extras'
import type { Plugin, PluginContext } from 'hearsay/plugin-api'
import type { Signatures } from 'hearsay/unstable'
import { payloads, type PayloadsApi, rpc } from 'hearsay/plugins'
import { type Duties, hash, pack, sign, unpack, verifyHeader, verifyProof, verifyVote, type Vote } from './messages.ts'

/** Options for {@link beacon}. */
export interface BeaconOptions extends Duties {
  /** The state before the first block. */
  readonly genesis: Uint8Array
  /** Executes a block's body, and returns the new state. */
  execute(state: Uint8Array, body: Uint8Array): Promise<Uint8Array>
  /** Returns the topic on which a validator votes. */
  subnetOf(validator: number): string
  readonly slotMs: number
  /** How long a peer may take to send a block. A peer that takes longer gets a negative score for `penaltyMs`. */
  readonly timeoutMs: number
  readonly penaltyMs: number
}

/** A block that this node has executed. Its id is the hash of the signed header. */
export type Block = Readonly<{ id: string; slot: number; header: Uint8Array; body?: Uint8Array; state: Uint8Array }>

/** The mesh settings of Ethereum's consensus layer. */
export const MESH = { d: 8, dLow: 6, dHigh: 12, heartbeatMs: 700, historyLength: 6, floodPublish: false } as const
/** Blocks and votes are kept for this many slots. */
const HISTORY_SLOTS = 64
const EMPTY = new Uint8Array(0)

/** Adds `node.beacon`. The node must be in strict mode. */
export function beacon(options: BeaconOptions): Plugin<{ readonly beacon: Beacon }> {
  return { name: 'beacon', setup: (context) => ({ beacon: new Beacon(context, options) }) }
}

/** Follows a chain of blocks, relays votes, and collects the proofs of double votes. */
export class Beacon extends EventEmitter<{ block: [Block]; vote: [Vote]; slashed: [validator: number] }> {
  /** The block with the highest slot. */
  head: Block
  /** The proof against each slashed validator. */
  readonly proofs: Map<number, Uint8Array> = new Map()
  readonly gossip: Gossipsub
  readonly #context: PluginContext
  readonly #payloads: PayloadsApi
  readonly #options: BeaconOptions
  readonly #trust: Signatures
  readonly #blocks = new Map<string, Block>()
  readonly #downloads = new Map<string, Promise<void>>()
  /** The first vote of each validator, by slot. */
  readonly #votes = new Map<number, Map<number, Uint8Array>>()
  readonly #announcedSlots = new Set<number>()
  readonly #penalizedUntil = new Map<string, number>()

  constructor(context: PluginContext, options: BeaconOptions) {
    super()
    if (context.trust === undefined) throw new Error('the beacon plugin signs its messages: set the option "strict"')
    this.#context = context
    this.#options = options
    this.#trust = context.trust
    this.head = { id: hash(EMPTY), slot: -1, header: EMPTY, state: options.genesis }
    this.#add(this.head)
    const memberScore = ({ name }: { name: string }): number =>
      (this.#penalizedUntil.get(name) ?? -Infinity) > context.host.now() ? -10 : 0
    this.gossip = context.use(gossipsub({ ...MESH, memberScore, validationTimeoutMs: 60_000 })).gossipsub
    this.#payloads = context.use(payloads())
    const calls = context.use(rpc())
    calls.handle('block', (id) => {
      const block = this.#blocks.get(Buffer.from(id).toString())
      return block?.body === undefined ? EMPTY : pack([block.header, block.body])
    })
    calls.handle('status', (slashed) => {
      const known = new Set(Buffer.from(slashed).toString().split(' '))
      return pack([this.head.header, ...[...this.proofs].flatMap(([v, proof]) => (known.has(`${v}`) ? [] : [proof]))])
    })
  }

  /** Subscribes to headers, proofs and some subnets. Resolves after the first sync with a peer. */
  async start(subnets: Iterable<string>): Promise<void> {
    this.gossip.subscribe('headers', { validate: ({ payload, via }) => this.#onHeader(payload, via) })
    this.gossip.subscribe('proofs', { validate: ({ payload }) => this.#onProof(payload) })
    for (const topic of subnets)
      this.gossip.subscribe(topic, { validate: ({ payload }) => this.#onVote(payload, topic) })
    await this.#sync()
  }

  /** Builds a block on the head, and announces its header. */
  async propose(slot: number, body: Uint8Array): Promise<void> {
    const parent = this.head
    const state = await this.#options.execute(parent.state, body)
    const header = sign(this.#trust, 'header', { slot, parent: parent.id, body: hash(body), state: hash(state) })
    this.#add({ id: hash(header), slot, header, body, state })
    await this.gossip.publish('headers', header)
  }

  /** Publishes a vote on the validator's subnet, and returns it. This node need not subscribe to that subnet. */
  async vote(validator: number, slot: number, head: string = this.head.id): Promise<Uint8Array> {
    const signed = sign(this.#trust, 'vote', { slot, validator, head })
    await this.gossip.publish(this.#options.subnetOf(validator), signed)
    return signed
  }

  /** Shares a snapshot of the head block's header and state. Returns the snapshot's id, for {@link restore}. */
  async shareSnapshot(): Promise<string> {
    return (await this.#payloads.share(pack([this.head.header, this.head.state]))).id
  }

  /**
   * Starts the chain from a snapshot instead of from the first block. Get the snapshot's id from a source that you
   * trust.
   */
  async restore(snapshot: string, path: string): Promise<void> {
    await this.#payloads.fetch(snapshot, path)
    const [header = EMPTY, state = EMPTY] = unpack(this.#context.host.files.readFileSync(path))
    const verified = verifyHeader(this.#trust, this.#options, header)
    if (verified?.state !== hash(state)) throw new Error(`snapshot ${snapshot} does not match a signed header`)
    this.#add({ id: hash(header), slot: verified.slot, header, state })
  }

  /**
   * Validates a header. Downloads the block before accepting the header: an accepted header is forwarded, and peers
   * then ask this node for the block.
   */
  async #onHeader(signed: Uint8Array, via: string): Promise<'accept' | 'ignore' | 'reject'> {
    const header = verifyHeader(this.#trust, this.#options, signed)
    if (header === undefined) return 'reject'
    if (header.slot < this.head.slot - HISTORY_SLOTS || !(await this.#import(hash(signed), via))) return 'ignore'
    if (this.#announcedSlots.has(header.slot)) return 'ignore'
    this.#announcedSlots.add(header.slot)
    return 'accept'
  }

  async #import(id: string, source: string): Promise<boolean> {
    if (!this.#blocks.has(id) && !this.#downloads.has(id))
      this.#downloads.set(
        id,
        this.#download(id, source).finally(() => this.#downloads.delete(id)),
      )
    await this.#downloads.get(id)
    return this.#blocks.has(id)
  }

  /** Downloads a block from `source`, or else from the mesh peers. Missing ancestors are imported first. */
  async #download(id: string, source: string): Promise<void> {
    for (const peer of new Set([source, ...this.gossip.mesh('headers')])) {
      const reply = await this.#request(peer, 'block', id)
      const [header = EMPTY, body = EMPTY] = unpack(reply ?? EMPTY)
      const verified = hash(header) === id ? verifyHeader(this.#trust, this.#options, header) : undefined
      if (verified?.body !== hash(body)) {
        const isHonestMiss = peer !== source && reply?.length === 0
        if (!isHonestMiss) this.#penalizedUntil.set(peer, this.#context.host.now() + this.#options.penaltyMs)
        continue
      }
      const parent = (await this.#import(verified.parent, peer)) ? this.#blocks.get(verified.parent) : undefined
      if (parent === undefined || parent.slot >= verified.slot) return
      const state = await this.#options.execute(parent.state, body)
      if (hash(state) === verified.state) this.#add({ id, slot: verified.slot, header, body, state })
      return
    }
  }

  #add(block: Block): void {
    this.#blocks.set(block.id, block)
    if (block.slot > this.head.slot) this.head = block
    const oldest = this.head.slot - HISTORY_SLOTS
    for (const { id, slot } of this.#blocks.values()) if (slot < oldest) this.#blocks.delete(id)
    for (const bySlot of [this.#votes, this.#announcedSlots])
      for (const slot of bySlot.keys()) if (slot < oldest) bySlot.delete(slot)
    this.emit('block', block)
  }

  #onVote(signed: Uint8Array, subnet: string): 'accept' | 'ignore' | 'reject' {
    const vote = verifyVote(this.#trust, this.#options, signed)
    if (vote === undefined || this.#options.subnetOf(vote.validator) !== subnet) return 'reject'
    if (Math.abs(vote.slot - this.head.slot) > HISTORY_SLOTS) return 'ignore'
    const votes = this.#votes.get(vote.slot) ?? new Map<number, Uint8Array>()
    const first = votes.get(vote.validator)
    if (first === undefined) {
      this.#votes.set(vote.slot, votes.set(vote.validator, signed))
      this.emit('vote', vote)
      return 'accept'
    }
    const proof = pack([first, signed])
    if (this.#onProof(proof) === 'accept') this.gossip.publish('proofs', proof).catch(() => {}) // #sync repeats it
    return 'ignore'
  }

  #onProof(proof: Uint8Array): 'accept' | 'ignore' | 'reject' {
    const validator = verifyProof(this.#trust, this.#options, proof)
    if (validator === undefined) return 'reject'
    if (this.proofs.has(validator)) return 'ignore'
    this.proofs.set(validator, proof)
    this.emit('slashed', validator)
    return 'accept'
  }

  /**
   * Asks a random peer for its head block and for the proofs that this node lacks. It runs once per slot, because
   * GossipSub may lose messages.
   */
  async #sync(): Promise<void> {
    const { host } = this.#context
    const peers = this.gossip.subscribers('headers')
    const peer = peers[host.random() % peers.length] ?? ''
    const reply = await this.#request(peer, 'status', [...this.proofs.keys()].join(' '))
    host.schedule(reply === undefined ? MESH.heartbeatMs : this.#options.slotMs, () => void this.#sync())
    const [head, ...proofs] = unpack(reply ?? EMPTY)
    for (const proof of proofs) this.#onProof(proof)
    if (head !== undefined && verifyHeader(this.#trust, this.#options, head)) await this.#import(hash(head), peer)
  }

  async #request(peer: string, method: string, payload: string): Promise<Uint8Array | undefined> {
    const { timeoutMs } = this.#options
    return this.#context
      .use(rpc())
      .request(peer, method, payload, { timeoutMs })
      .catch(() => undefined)
  }
}
