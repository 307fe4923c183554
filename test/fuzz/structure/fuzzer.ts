import { Rng } from 'hearsay-common'
import { MsgpackWriter } from 'hearsay-common/msgpack'
import type { Addresses } from '../../../packages/hearsay/src/codec/memberlist/addresses.ts'
import { MessageWriter } from '../../../packages/hearsay/src/codec/memberlist/message-writer.ts'
import type { Channel, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import { type Message, PACKET, type Packet } from '../../../packages/hearsay/src/core/message.ts'
import { type Envelope, isEnvelope, type Protocol, writeMessage } from '../../../packages/hearsay/src/core/protocol.ts'
import { Stack } from '../../../packages/hearsay/src/core/stack.ts'
import { SERF_TAGS } from '../../../packages/hearsay/src/membership/serf/messages.ts'
import { SWIM_TAGS } from '../../../packages/hearsay/src/membership/swim/messages.ts'
import { Layers } from '../../../packages/hearsay/src/node/layers.ts'
import { Application } from './application.ts'
import { intercept } from './intercept.ts'
import { msgpackFields } from './msgpack-layout.ts'
import { inventMessage, NativeLayouts } from './native-layout.ts'
import { type Boundary, boundariesOf, type NumericField, substitute, type Template } from './numeric-fields.ts'
import { transportTemplates } from './transport-templates.ts'
import type { World } from './world.ts'

/** One field of one type of message. */
export interface Target {
  readonly template: Template
  readonly field: NumericField
}

/** A message that a node has sent. */
interface Sample {
  readonly to: PeerId
  readonly message: Message
  readonly bytes: Uint8Array
  readonly isOwn: boolean
}

const MEMBERLIST_TYPES = new Map<number, string>([
  ...Object.entries(SWIM_TAGS).map(([name, tag]) => [tag, `swim.${name}`] as const),
  ...Object.entries(SERF_TAGS).map(([name, tag]) => [tag, `serf.${name}`] as const),
])
const STREAM_TAGS: readonly number[] = [
  SWIM_TAGS.pushPull,
  SWIM_TAGS.pushPullReply,
  SWIM_TAGS.streamPing,
  SWIM_TAGS.streamAck,
  SWIM_TAGS.refusal,
]
const CLAIM_TAGS: readonly number[] = [
  SWIM_TAGS.alive,
  SWIM_TAGS.suspect,
  SWIM_TAGS.dead,
  SERF_TAGS.joinIntent,
  SERF_TAGS.leaveIntent,
]
/** State occurs only inside a push-pull, user data only in other dialects, and a refusal has no numeric field. */
const NOT_SENT: readonly number[] = [SERF_TAGS.state, SWIM_TAGS.foreignState, SWIM_TAGS.userData, SWIM_TAGS.refusal]
/** The latest message of each size is searched for fields, up to this many per type. */
const MAX_SAMPLES = 128

/**
 * A real member that also sends variants of the cluster's traffic, in each of which one number has a boundary value.
 * Its own transport encrypts and frames them, so they reach the layers of the other members. In strict mode it also signs
 * the variants of its membership messages.
 */
export class Fuzzer implements Disposable {
  /** Every protocol that the nodes have mounted. */
  readonly protocols: Map<string, Protocol> = new Map()
  /** The types of message that no node has sent, and that were derived from their codecs. */
  readonly invented: string[] = []
  /** The last input, to help find the cause of a failure. */
  lastInput = ''
  /** The number of variants that were sent just ahead of the member's own messages. */
  liveInputs = 0
  /** Selects the types of message that get a variant sent ahead of them. */
  isLive: (type: string) => boolean = () => false
  member!: Application
  readonly #rng: Rng
  readonly #layouts = new NativeLayouts()
  readonly #samples = new Map<string, Map<string, Sample>>()
  readonly #forged = new WeakMap<Message, Uint8Array>()
  readonly #undos: (() => void)[]
  #layers: Layers | undefined
  #stopLearning: (() => void) | undefined
  #isForging = false

  constructor(seed: number) {
    this.#rng = new Rng(seed)
    const writeForged = <S extends { raw(bytes: Uint8Array): void }>(
      write: (sink: S, message: Message) => void,
      sink: S,
      message: Message,
    ): void => {
      const bytes = this.#forged.get(message)
      return bytes === undefined ? write(sink, message) : sink.raw(bytes)
    }
    this.#undos = [
      intercept(Layers.prototype, 'mount', (layers, mount, ...args) => ((this.#layers ??= layers), mount(...args))),
      intercept(Layers.prototype, 'send', (layers, send, to, message, channel) => {
        if (this.#isForging || this.#onSend(layers === this.#layers, to, message, channel)) send(to, message, channel)
      }),
      intercept(Stack.prototype, 'mount', (_, mount, protocol, ...rest) => {
        this.protocols.set(protocol.name, protocol)
        return mount(protocol, ...rest)
      }),
      intercept(MessageWriter.prototype, 'writeDatagram', (_, ...args) => writeForged(...args)),
      intercept(MessageWriter.prototype, 'writeStream', (_, ...args) => writeForged(...args)),
    ]
  }

  /** Starts the member, which must be the first node of its world, and begins to learn from the traffic of all nodes. */
  async start(world: World): Promise<void> {
    this.member = await Application.start(world, 'fuzzer', [])
    this.#stopLearning = this.#layouts.watch()
  }

  /**
   * Stops learning, and returns each field of each type of message in the latest message that has it.
   * @param victim - The member that gets the inputs that have no receiver of their own.
   */
  targets(selection: RegExp, victim: Application, witness: Application): Target[] {
    this.#stopLearning?.()
    this.#stopLearning = undefined
    const to = this.member.node.context.membership.peerOf(victim.node.name) as PeerId
    const templates = [...this.#samples]
      .filter(([type]) => selection.test(type))
      .flatMap(([type, samples]) =>
        [...samples.values()]
          .toSorted((a, b) => Number(a.isOwn) - Number(b.isOwn))
          .map((sample) =>
            this.#template(
              // it has the ids of honest members, whose state outlives the fuzzer
              sample.isOwn || !isEnvelope(sample.message) ? type : `${type} of another member`,
              sample.isOwn && this.#isLive(sample.to) ? sample : { ...sample, to },
            ),
          ),
      )
    for (const protocol of this.protocols.values()) {
      for (const [name, tag] of Object.entries(protocol.tags)) {
        const type = `${protocol.name}.${name}`
        const bytes = inventMessage(protocol, tag)
        if (bytes === undefined) continue
        if (!this.#samples.has(type)) this.invented.push(type)
        // it comes first, so that it only contributes the fields that real messages lack, such as those of empty lists
        const message: Envelope = { tag: protocol.id * 256 + tag, protocol, message: { tag } }
        templates.unshift(this.#template(type, { to, message, bytes, isOwn: true }))
      }
    }
    // a claim takes another path through SWIM and Serf if it is about the receiver, a live member or an unknown one
    for (const [type, samples] of this.#samples) {
      const claim = [...samples.values()].at(-1)?.message
      if (claim === undefined || !CLAIM_TAGS.includes(claim.tag)) continue
      for (const node of [victim.node.name, witness.node.name, 'forged']) {
        const known = this.member.node.context.membership.swim.layer.find(node)
        const state = known && { peer: known.peer, meta: known.meta, incarnation: known.incarnation }
        const message = { ...claim, ...state, node, wire: undefined }
        const bytes = this.#encode(message) as Uint8Array
        templates.push(this.#template(`${type} about ${node}`, { to, message, bytes, isOwn: true }))
      }
    }
    const example = [...(this.#samples.get('rpc.request')?.values() ?? [])].at(-1) as Sample
    templates.push(
      ...transportTemplates(this.member, victim, witness, this.protocols.get('rpc') as Protocol, example.bytes),
    )
    const targets = templates
      .filter(({ type }) => selection.test(type))
      .flatMap((template) => template.fields.map((field) => ({ template, field })))
    return [...new Map(targets.map((target) => [target.template.type + target.field.path, target])).values()]
  }

  /** Every type of message that can be sent. */
  get expectedTypes(): string[] {
    return [
      ...[...MEMBERLIST_TYPES].filter(([tag]) => !NOT_SENT.includes(tag)).map(([, type]) => type),
      ...[...this.protocols.values()].flatMap(({ name, tags }) => Object.keys(tags).map((tag) => `${name}.${tag}`)),
    ]
  }

  send({ template, field }: Target, value: Boundary, route: string): void {
    this.lastInput = `${template.type} ${field.path} = ${value} over ${route}`
    template.routes[route]?.(substitute(template.bytes, field, value))
  }

  [Symbol.dispose](): void {
    this.#stopLearning?.()
    for (const undo of this.#undos) undo()
  }

  /** Records a message, or sends a variant of it. Returns whether the message itself is sent too. */
  #onSend(isOwn: boolean, to: PeerId, sent: Message, channel: Channel): boolean {
    const isLearning = this.#stopLearning !== undefined
    if (!isLearning && !isOwn) return true
    for (const message of sent.tag === PACKET ? (sent as Packet).parts : [sent]) {
      const type = typeOf(message)
      // Another node's peer ids mean something else here, but any id that this node knows gives a valid message.
      const bytes = isLearning || this.isLive(type) ? this.#encode(message) : undefined
      if (bytes === undefined) continue
      const sample = { to, message, bytes, isOwn }
      if (isLearning) {
        const samples = this.#samples.get(type) ?? new Map<string, Sample>()
        const kind = `${isOwn} ${bytes.length}`
        samples.delete(kind)
        if (samples.size < MAX_SAMPLES) this.#samples.set(type, samples.set(kind, sample))
      } else if (this.#rng.next() % 2 === 0) {
        // A variant that arrives first has a fresh sequence number, or answers a request that is still pending.
        const template = this.#template(type, sample)
        const field = template.fields[this.#rng.next() % template.fields.length]
        if (field === undefined) continue
        const values = boundariesOf(field)
        this.liveInputs++
        this.send({ template, field }, values[this.#rng.next() % values.length] as Boundary, channel)
        if (channel === 'stream' && !isEnvelope(message)) return false
      }
    }
    return true
  }

  #encode(message: Message): Uint8Array | undefined {
    const addresses = this.member.node.context.membership.addresses as Addresses
    const writer = new MsgpackWriter()
    try {
      if (isEnvelope(message)) writeMessage(writer, message.protocol, message.message, addresses)
      else if (STREAM_TAGS.includes(message.tag)) new MessageWriter(addresses).writeStream(writer, message)
      else new MessageWriter(addresses).writeDatagram(writer, message)
      return writer.copy()
    } catch {
      return undefined // an unknown peer id
    }
  }

  #isLive(peer: PeerId): boolean {
    const { node } = this.member
    return node.member(node.context.membership.nameOf(peer) ?? '')?.status === 'alive'
  }

  #template(type: string, { to, message, bytes }: Sample): Template {
    const fields = isEnvelope(message)
      ? this.#layouts.fieldsOf(bytes, message.protocol)
      : msgpackFields(bytes, this.#layouts)
    const channels: Channel[] = STREAM_TAGS.includes(message.tag) ? ['stream'] : ['datagram', 'connection']
    const route = (channel: Channel) => (variant: Uint8Array) => {
      this.#isForging = true
      try {
        this.#layers?.send(to, this.#forge(message, variant), channel)
      } finally {
        this.#isForging = false
      }
    }
    return { type, bytes, fields, routes: Object.fromEntries(channels.map((channel) => [channel, route(channel)])) }
  }

  /** Returns a message that the transport treats like the original, but encodes as `bytes`. */
  #forge(original: Message, bytes: Uint8Array): Message {
    if (!isEnvelope(original)) {
      const forged = { ...original }
      this.#forged.set(forged, bytes)
      return forged
    }
    const tag = bytes[0] as number
    const codec = { write: (sink: { raw(bytes: Uint8Array): void }) => sink.raw(bytes.subarray(1)), read: () => ({}) }
    const { id, name, version, tags } = original.protocol
    const protocol: Protocol = { id, name, version, tags, codecs: { [tag]: codec }, maxMessageBytes: 2 ** 26 }
    const forged: Envelope = { tag: original.tag, protocol, message: { tag } }
    return forged
  }
}

function typeOf(message: Message): string {
  if (isEnvelope(message)) {
    const { protocol } = message
    return `${protocol.name}.${Object.keys(protocol.tags).find((name) => protocol.tags[name] === message.message.tag)}`
  }
  return MEMBERLIST_TYPES.get(message.tag) ?? 'unknown'
}
