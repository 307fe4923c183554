import {
  BoundedMap,
  type DropCode,
  type NodeWarning,
  RateLimiter,
  sameBytes,
  type Steps,
  WireError,
} from 'hearsay-common'
import { PacketCodec } from '../codec/index.ts'
import { WIRE_IDS } from '../codec/memberlist/message-ids.ts'
import type { Channel, PeerId } from '../core/env.ts'
import { type Message, packet, partsOf } from '../core/message.ts'
import type { MemberView } from '../core/ports.ts'
import { isEnvelope } from '../core/protocol.ts'
import type { Signer, Statement, Verification } from '../core/signatures.ts'
import type { NodeHost } from '../host/host.ts'
import { type LeaveIntent, SERF_TAGS, type SerfMessage, type SerfState } from '../membership/serf/messages.ts'
import {
  type Alive,
  type Dead,
  type MemberRecord,
  type PushPull,
  type StreamPing,
  type Suspect,
  SWIM_TAGS,
  type SwimMessage,
  type UserData,
} from '../membership/swim/messages.ts'
import type { Swim } from '../membership/swim/swim.ts'
import { SERF_VERSIONS } from '../membership/swim/versions.ts'
import { attachSignature, detachSignature, type Sender, signedSize } from '../transport/packet-signer.ts'
import type { NodeTransport } from '../transport/transport.ts'
import type { MemberDirectory } from './directory.ts'
import { IndirectAcks, isPing } from './indirect-acks.ts'
import { instanceIn } from './metadata.ts'
import type { Trust } from './trust.ts'

type MembershipMessage = SwimMessage | SerfMessage

/** A message whose signature has been verified. */
interface Signed {
  readonly message: MembershipMessage
  readonly signer: Signer
  /** The message and its signature, in the encoded form that is forwarded to other members. */
  readonly payload: Uint8Array
}

/** The services that {@link SignedMembership} needs from its node. */
export interface SignedMembershipOwner {
  readonly name: string
  readonly instance: number
  readonly host: NodeHost
  readonly trust: Trust
  readonly transport: NodeTransport
  swim(): Swim
  directory(): MemberDirectory
  /** Returns the last record of a member that is gone from SWIM's table but is still in the node's member list. */
  formerRecord(name: string): Pick<MemberView, 'meta'> | undefined
  /** Passes a message to the layers. */
  readonly deliver: (from: PeerId, message: Message) => void
  readonly warn: (warning: NodeWarning) => void
}

const PURPOSE = 'membership'
/**
 * Rate limits for the failure reports from one member. The limit depends on who is accused: this node (`self`), its
 * previous instance (`earlier`), or any other node (`others`).
 */
const ACCUSATIONS = {
  self: { burst: 8, intervalMs: 1000 },
  earlier: { burst: 4, intervalMs: 600_000 },
  others: { burst: 8, intervalMs: 10_000 },
}
/**
 * The rate limit for address checks. A check is a ping that verifies that one member has taken over another's address.
 */
const ADDRESS_CHECKS = { burst: 2, intervalMs: 1000 }
/** The size limit of a signed message. If the maximum datagram size is larger, that size is the limit instead. */
const MAX_SIGNED_BYTES = 4096
/** The message types that can be signed. Compressed messages are excluded, to prevent decompression bombs. */
const SIGNED_TYPES: readonly unknown[] = [WIRE_IDS.alive, WIRE_IDS.suspect, WIRE_IDS.dead, WIRE_IDS.user]
const MAX_REMEMBERED = 4096
/** The maximum number of push-pull records that are verified in one step. */
const MAX_AT_ONCE = 32
/** The result of {@link originOf} for a message that any member may sign. */
const ANYONE = Symbol('anyone')

/**
 * Maps each received message to its signed form, for forwarding. A member record is keyed by its `meta` array, because
 * the member table does not keep the record object itself.
 */
const signedForms = new WeakMap<object, Signed>()

/**
 * Signs and verifies SWIM and Serf membership messages in strict mode. This class sits between the transport and the
 * layers. It accepts only messages that are signed by their stated author. See docs/internals/design.md#a-signature-carries-its-certificate.
 */
export class SignedMembership {
  readonly #owner: SignedMembershipOwner
  readonly #codec: PacketCodec
  readonly #acks: IndirectAcks
  readonly #outgoing = new WeakMap<Message, UserData>()
  /** The signed leaves, by name. */
  readonly #leaves = new BoundedMap<string, Signed>(MAX_REMEMBERED)
  /**
   * Alive records that claim the address of another live member, keyed by the claimant's name. A record waits here
   * until the claimant answers at that address, or until the other member is gone.
   */
  readonly #contested = new BoundedMap<string, Alive>(MAX_REMEMBERED)
  readonly #rates = new RateLimiter<string>(MAX_REMEMBERED)
  /** The results of {@link prepare}, by payload. */
  readonly #prepared = new WeakMap<Uint8Array, Verification>()
  /** The names of the members that are in the member list but have a revoked key. */
  #revoked: readonly string[] = []
  /** Whether the current request might be a replay. */
  #isReplayPossible = false

  constructor(owner: SignedMembershipOwner) {
    const { network } = owner.host
    this.#owner = owner
    this.#acks = new IndirectAcks(owner.trust, owner.instance)
    this.#codec = new PacketCodec({ book: network.book, bindPort: () => network.port, compress: false })
  }

  get packetBudget(): number {
    return this.#owner.transport.packetBudget
  }

  get isOverloaded(): boolean {
    return this.#owner.transport.isOverloaded
  }

  sizeOf(message: Message): number {
    const { transport, trust } = this.#owner
    if (originOf(message) === undefined) return transport.sizeOf(this.#acks.prepare(message as SwimMessage))
    return 1 + (signedFormOf(message)?.payload.length ?? signedSize(trust.signatureBytes, transport.sizeOf(message)))
  }

  send(to: PeerId, message: Message, channel: Channel): void {
    const { transport } = this.#owner
    if (isEnvelope(message)) return transport.send(to, message, channel)
    if (isTable(message)) return transport.send(to, this.#signTable(to, message), channel)
    if (this.#isRevokedAt(to) && channel !== 'stream') return // gossip would go on to a failed member for a while
    const parts = partsOf(message).flatMap((part) => this.#signPart(part) ?? [])
    if (parts.length > 0) transport.send(to, parts.length === 1 ? (parts[0] as Message) : packet(parts), channel)
  }

  /**
   * Returns a copy of this node's record for a hello or a push-pull. The copy's `meta` field holds the whole record,
   * encoded and signed.
   */
  pack(record: Alive): Alive {
    return { ...record, meta: this.#sign(record) }
  }

  /** Returns a signed copy of this node's record. Another node in this process can forward the copy. */
  share(record: Alive): Alive {
    return this.#verify(this.#sign(record), this.#owner.name)?.message as Alive
  }

  /** Returns the signer of a member's record. */
  recordSigner(name: string): Signer | undefined {
    return signedRecordOf(this.#owner.swim().find(name) ?? this.#owner.formerRecord(name))?.signer
  }

  /**
   * Splits the signature verification of a large push-pull into steps. Run the returned steps before {@link receive}.
   */
  prepare(message: Message): Steps | undefined {
    return isTable(message) && message.members.length > MAX_AT_ONCE ? this.#prepareTable(message) : undefined
  }

  /** Handles a memberlist or Serf message. */
  receive(source: PeerId, message: Message, { signer, channel, isForThisAddress }: Sender): void {
    const { trust, transport, deliver } = this.#owner
    if (trust.isRevoked(signer.publicKey)) return transport.countDrop('ERR_REVOKED')
    // the name is back with a new key, and needs a notice to outrank its old record
    if (this.#revoked.includes(signer.name)) this.#revoked = this.#revoked.filter((name) => name !== signer.name)
    if (message.tag === SWIM_TAGS.streamAck && this.#contested.get(signer.name)?.peer === source)
      this.#award(signer.name)
    const member = this.#owner.swim().find(signer.name)
    const isKnown = member !== undefined && instanceIn(member.meta) === signer.instance
    const from = isKnown && channel !== 'stream' ? member.peer : source
    this.#isReplayPossible = !isForThisAddress
    if (isTable(message)) return deliver(from, this.#checkTable(message, signer))
    const handle = (part: Message): void => {
      const checked = this.#checkPart(part as MembershipMessage, signer, isKnown ? member.peer : undefined)
      if (checked !== undefined) deliver(from, checked)
    }
    for (const part of partsOf(message)) this.#acks.receive(part as SwimMessage, signer, handle)
  }

  /**
   * Called when a member departs. If another member has claimed the departed member's address, the claimant gets the
   * address.
   */
  onGone({ peer }: MemberView): void {
    const claim = [...this.#contested.values()].find((record) => record.peer === peer)
    if (claim !== undefined && this.#owner.directory().nameAt(peer) === undefined) this.#award(claim.node)
  }

  /** Marks every member that uses the revoked key as failed. */
  onRevoked(publicKey: string): void {
    const { name: from, host, deliver } = this.#owner
    const swim = this.#owner.swim()
    const members = [...swim.members()].filter((member) => signedRecordOf(member)?.signer.publicKey === publicKey)
    this.#revoked = [...this.#revoked.filter((name) => swim.find(name)), ...members.map(({ node }) => node)]
    for (const { node, incarnation } of members)
      deliver(host.network.self, { tag: SWIM_TAGS.dead, incarnation, node, from } as Dead)
  }

  #isRevokedAt(peer: PeerId): boolean {
    const { trust } = this.#owner
    if (this.#revoked.length === 0 || this.#owner.directory().nameAt(peer) !== undefined) return false
    return this.#revoked.some(
      (name) => this.#owner.swim().find(name)?.peer === peer && trust.isRevoked(trust.publicKeyOf(name) ?? ''),
    )
  }

  #sign(message: Message): Uint8Array {
    const { trust } = this.#owner
    const bytes = this.#codec.encode(message)
    const statement = this.#statementOf(message, bytes)
    return attachSignature(statement ? trust.signStatement(statement) : trust.sign(PURPOSE, bytes), bytes).slice()
  }

  /**
   * Returns the {@link Statement} to sign for an alive message. Other nodes can compare statements to detect that a
   * member has signed two different records for one incarnation.
   */
  #statementOf(message: Message, bytes: Uint8Array): Statement | undefined {
    if (message.tag !== SWIM_TAGS.alive) return undefined
    const { incarnation } = message as Alive
    return { stream: 'member', first: incarnation, last: incarnation, digest: this.#owner.trust.hash(bytes) }
  }

  /**
   * Returns the signed form of a message. For another member's message, this is the signed copy that this node
   * received. Returns `undefined` if there is no such copy.
   */
  #payloadOf(message: Message): Uint8Array | undefined {
    const origin = originOf(message)
    const known = signedFormOf(message) ?? (isLeave(message) ? this.#leaves.get(origin as string) : undefined)
    return known?.payload ?? (origin === this.#owner.name || origin === ANYONE ? this.#sign(message) : undefined)
  }

  #signPart(message: Message): Message | undefined {
    if (originOf(message) === undefined) return this.#acks.prepare(message as SwimMessage)
    let carrier = this.#outgoing.get(message)
    const payload = carrier === undefined ? this.#payloadOf(message) : undefined
    if (payload !== undefined) this.#outgoing.set(message, (carrier = { tag: SWIM_TAGS.userData, payload }))
    return carrier
  }

  /**
   * Replaces each record of an outgoing push-pull with its signed form. Omits Serf's recent events when sending a
   * request to a non-member, or when answering a request that may be a replay.
   */
  #signTable(to: PeerId, table: PushPull): PushPull {
    const members = table.members.flatMap((record) => {
      const { node, incarnation } = record
      const leave: Dead = { tag: SWIM_TAGS.dead, incarnation, node, from: node }
      const meta = this.#payloadOf(record.state === 'left' ? leave : { ...record, tag: SWIM_TAGS.alive })
      return meta === undefined ? [] : { ...record, meta }
    })
    const isRequest = table.tag === SWIM_TAGS.pushPull
    const isForMember = isRequest ? this.#owner.directory().nameAt(to) !== undefined : !this.#isReplayPossible
    const state = table.state && !isForMember ? { ...(table.state as SerfState), events: [] } : table.state
    return { ...table, members, state }
  }

  /** Decodes a signed message. Returns it only if the claimed author is trusted and the signature is valid. */
  #verify(payload: Uint8Array, sender: string): Signed | undefined {
    const { trust, transport, warn } = this.#owner
    if (payload.length > Math.max(MAX_SIGNED_BYTES, this.packetBudget)) return this.#drop('ERR_TOO_LARGE')
    const { signature = payload, content } = detachSignature(payload) ?? {}
    const decoded = content && this.#decode(content)
    const origin = decoded && originOf(decoded)
    if (content === undefined || decoded === undefined || origin === undefined) return this.#reportForgery(sender)
    const signer = this.#prepared.get(payload) ?? this.#signerOf(decoded, content, signature)
    if (signer === 'untrusted') {
      const message = `${sender} gossips about a member whose key neither strict.operators nor strict.allow vouches for`
      transport.countDrop('ERR_UNTRUSTED')
      warn({ code: 'ERR_UNTRUSTED', message, peer: sender })
      return undefined
    }
    if (signer === 'invalid' || (origin !== signer.name && origin !== ANYONE)) return this.#reportForgery(sender)
    if (trust.isRevoked(signer.publicKey)) {
      transport.countDrop('ERR_REVOKED')
      return undefined
    }
    const isAlive = decoded.tag === SWIM_TAGS.alive
    if (isAlive && instanceIn(decoded.meta) !== signer.instance) return this.#reportForgery(sender)
    // the decoder shares equal arrays, and one member with other versions would make every push-pull fail
    const message = isAlive ? { ...decoded, meta: decoded.meta.slice(), versions: SERF_VERSIONS } : decoded
    const signed = { message, signer, payload }
    signedForms.set(keyOf(message), signed)
    if (message.tag === SERF_TAGS.relay) signedForms.set(message.response, signed)
    return signed
  }

  #signerOf(message: Message, content: Uint8Array, signature: Uint8Array): Verification {
    const { trust } = this.#owner
    const statement = this.#statementOf(message, content)
    return statement ? trust.verifyStatement({ ...statement, signature }) : trust.verify(PURPOSE, content, signature)
  }

  *#prepareTable({ members }: PushPull): Steps {
    for (const { node, meta } of members) {
      const known = signedRecordOf(this.#owner.swim().find(node))
      if (known && sameBytes(known.payload, meta) && !this.#owner.trust.isRevoked(known.signer.publicKey)) continue
      const parts = detachSignature(meta)
      const decoded = parts && this.#decode(parts.content)
      if (parts && decoded) this.#prepared.set(meta, this.#signerOf(decoded, parts.content, parts.signature))
      yield
    }
  }

  #decode(bytes: Uint8Array): MembershipMessage | undefined {
    try {
      return SIGNED_TYPES.includes(bytes[0]) ? (this.#codec.decode(bytes) as MembershipMessage) : undefined
    } catch (error) {
      if (error instanceof WireError) return undefined
      throw error
    }
  }

  /**
   * Like {@link #verify}, but skips the work if this node already has an identical record, as it usually does in a
   * push-pull.
   */
  #verifyRecord({ node, meta }: Pick<Alive, 'node' | 'meta'>, sender: string): Signed | undefined {
    const known = signedRecordOf(this.#owner.swim().find(node))
    const isSame = known && sameBytes(known.payload, meta) && !this.#owner.trust.isRevoked(known.signer.publicKey)
    return isSame ? known : this.#verify(meta, sender)
  }

  #drop(code: DropCode): undefined {
    this.#owner.transport.countDrop(code)
  }

  #reportForgery(sender: string): undefined {
    this.#owner.trust.reportForgery(sender, 'membership message')
  }

  /** @param address - The sender's advertised address, if it is known. */
  #checkPart(part: MembershipMessage, sender: Signer, address: PeerId | undefined): Message | undefined {
    // a member must not direct acks, or the notices that a ping causes, at another one
    if (isPing(part)) return { ...part, sourceNode: sender.name, source: address ?? part.source } as typeof part
    let signed: Signed | undefined
    if (part.tag === SWIM_TAGS.userData) signed = this.#verify(part.payload, sender.name)
    else if (part.tag === SWIM_TAGS.alive) signed = this.#verifyRecord(part, sender.name)
    else return originOf(part) === undefined ? part : this.#reportForgery(sender.name)
    return signed && this.#checkClaim(signed)
  }

  #checkClaim(signed: Signed): Message | undefined {
    const { message } = signed
    switch (message.tag) {
      case SWIM_TAGS.alive:
        return this.#mayUseAddress(message) ? message : undefined
      case SWIM_TAGS.suspect:
      case SWIM_TAGS.dead:
        return isLeave(message) ? this.#checkLeave(signed) : this.#checkAccusation(message, signed)
      case SERF_TAGS.leaveIntent:
        return this.#mayLeave(message, signed.signer) ? message : undefined
      case SERF_TAGS.relay:
        return message.destination === this.#owner.host.network.self ? message.response : message
      default:
        return message
    }
  }

  /**
   * Returns whether a member may use the address that it claims. If another member holds the address, the claimant must
   * answer a TCP ping at that address.
   * @param holder - The live member at the address. Needed only if that member is not in the directory yet.
   */
  #mayUseAddress(record: Alive, holder = this.#owner.directory().nameAt(record.peer)): boolean {
    const { name, host, transport } = this.#owner
    if (record.peer === host.network.self) return record.node === name
    if (this.#isInstanceTaken(record)) return false
    if (holder === undefined || holder === record.node) return true
    const known = this.#owner.swim().find(record.node)
    if (known?.peer === record.peer && record.incarnation <= known.incarnation) return true // it changes nothing
    this.#contested.set(record.node, record)
    const ping = { tag: SWIM_TAGS.streamPing, sequence: 0, node: record.node, expectsReply: true } as StreamPing
    if (this.#rates.take(`address ${record.node}`, host.now(), ADDRESS_CHECKS))
      transport.send(record.peer, ping, 'stream')
    return false
  }

  /** Returns whether another member already has this record's instance id. */
  #isInstanceTaken({ node, meta }: Alive): boolean {
    const { transport, warn } = this.#owner
    const directory = this.#owner.directory()
    const instance = instanceIn(meta) as number
    const found = directory.findSender(instance, false)
    const holder = instance === this.#owner.instance ? this.#owner.name : found && directory.nameAt(found.peer)
    if (found?.isLive === false || holder === undefined || holder === node) return false
    const message = `ignored ${node}, because ${holder} has the same instance id: one has copied it from the other, so revoke that one`
    transport.countDrop('ERR_WRONG_SENDER')
    warn({ code: 'ERR_WRONG_SENDER', message, peer: node })
    return true
  }

  #award(name: string): void {
    const { trust, deliver } = this.#owner
    const record = this.#contested.get(name) as Alive
    this.#contested.delete(name)
    if (!trust.isRevoked(signedRecordOf(record)?.signer.publicKey ?? '')) deliver(record.peer, record)
  }

  /**
   * Accepts a leave message only if the member's current instance signed it. A leave message about this node is always
   * accepted, so that this node can refute it.
   */
  #checkLeave(signed: Signed): Dead | undefined {
    const { name, instance } = signed.signer
    const member = this.#owner.swim().find(name)
    if (name === this.#owner.name) return signed.message as Dead
    if (member === undefined || instanceIn(member.meta) !== instance) return undefined
    this.#leaves.set(name, signed)
    return signed.message as Dead
  }

  /**
   * Returns whether `signer` is allowed to announce that `node` has left. A live member must announce its own leave.
   * Any member can announce the leave of a failed member.
   */
  #mayLeave({ node }: Pick<LeaveIntent, 'node'>, signer: Signer): boolean {
    const member = this.#owner.swim().find(node)
    return node === this.#owner.name || !isLive(member) || instanceIn(member.meta) === signer.instance
  }

  /** Checks a `suspect` or `dead` message. Downgrades `dead` to `suspect`, so that the accused member can refute it. */
  #checkAccusation(accusation: Suspect | Dead, signed: Signed): Suspect | undefined {
    if (!this.#mayAccuse(signed.signer.name, accusation)) return undefined
    const suspect = { ...accusation, tag: SWIM_TAGS.suspect }
    signedForms.set(suspect, signed)
    return suspect
  }

  /**
   * Returns whether to accept a member's claim that another member has failed. New suspicions are rate-limited per
   * accuser.
   */
  #mayAccuse(accuser: string, { node, incarnation }: Pick<Suspect, 'node' | 'incarnation'>): boolean {
    const { name, host, transport } = this.#owner
    const member = this.#owner.swim().find(node)
    const isSelf = node === name
    // an accusation of a future incarnation would survive every refutation
    if (member === undefined || (incarnation > member.incarnation && !isSelf)) return false
    if (member.state !== 'alive' || incarnation < member.incarnation) return true
    const kind = !isSelf ? 'others' : incarnation > member.incarnation ? 'earlier' : 'self'
    const isAllowed = this.#rates.take(`${kind} ${accuser}`, host.now(), ACCUSATIONS[kind])
    if (!isAllowed) transport.countDrop('ERR_TABLE_FULL')
    return isAllowed
  }

  #checkTable(table: PushPull, sender: Signer): PushPull {
    const holders = new Map<PeerId, string>()
    const members = table.members.flatMap((record) => {
      const signed = this.#verifyRecord(record, sender.name)
      return (signed && this.#checkRecord(record, signed, sender, holders)) ?? []
    })
    if (table.state?.tag !== SERF_TAGS.state) return { ...table, members, state: undefined }
    const state = table.state as SerfState
    const alive = new Set(members.filter(isLive).map(({ node }) => node))
    const staying = new Set(
      state.leftMembers.filter(
        (node) => node !== sender.name && (alive.has(node) || !this.#mayLeave({ node }, sender)),
      ),
    )
    const leftMembers = state.leftMembers.filter((node) => !staying.has(node))
    const statusLtimes = new Map([...state.statusLtimes].filter(([node]) => !staying.has(node)))
    return { ...table, members, state: { ...state, leftMembers, statusLtimes } as SerfState }
  }

  /**
   * Checks a member record from a push-pull. Only `state` is taken from the sender's record. All other fields come from
   * the member's signed message.
   * @param holders - The live members in the records checked so far, keyed by address.
   */
  #checkRecord(
    record: MemberRecord,
    signed: Signed,
    sender: Signer,
    holders: Map<PeerId, string>,
  ): MemberRecord | undefined {
    const { message } = signed
    if (isLeave(message)) {
      const leave = this.#checkLeave(signed)
      return (
        leave && { ...record, meta: new Uint8Array(0), node: leave.node, incarnation: leave.incarnation, state: 'left' }
      )
    }
    if (message.tag !== SWIM_TAGS.alive || record.state === 'left') return this.#reportForgery(sender.name)
    const { node, peer, meta, versions } = message
    const { state } = record
    const known = this.#owner.swim().find(node)
    const isCapped = state !== 'alive' && known !== undefined && node !== this.#owner.name
    const incarnation = isCapped ? Math.min(message.incarnation, known.incarnation) : message.incarnation
    const checked = { node, peer, meta, versions, incarnation, state }
    if (state !== 'alive' && known !== undefined) return this.#mayAccuse(sender.name, checked) ? checked : undefined
    if (state === 'dead') return checked
    if (!this.#mayUseAddress(message, holders.get(peer))) return undefined
    holders.set(peer, node)
    return checked
  }
}

/** Returns the member that must sign a message, or `undefined` if the message makes no claim about a member. */
function originOf(unknown: Message): string | typeof ANYONE | undefined {
  const message = unknown as MembershipMessage
  switch (message.tag) {
    case SWIM_TAGS.alive:
    case SERF_TAGS.joinIntent:
      return message.node
    case SWIM_TAGS.suspect:
    case SWIM_TAGS.dead:
    case SERF_TAGS.queryResponse:
      return message.from
    case SERF_TAGS.query:
      return message.sourceNode
    case SERF_TAGS.relay:
      return originOf(message.response)
    case SERF_TAGS.leaveIntent:
      return ANYONE
    default:
      return undefined
  }
}

function keyOf(message: Message): object {
  return message.tag === SWIM_TAGS.alive ? (message as Alive).meta : message
}

function signedFormOf(message: Message): Signed | undefined {
  return signedForms.get(keyOf(message))
}

function signedRecordOf(member: Pick<MemberView, 'meta'> | undefined): Signed | undefined {
  return member && signedForms.get(member.meta)
}

function isTable(message: Message): message is PushPull {
  return message.tag === SWIM_TAGS.pushPull || message.tag === SWIM_TAGS.pushPullReply
}

function isLeave(message: Message): boolean {
  return message.tag === SWIM_TAGS.dead && (message as Dead).from === (message as Dead).node
}

function isLive<M extends Pick<MemberView, 'state'>>(member: M | undefined): member is M {
  return member?.state === 'alive' || member?.state === 'suspect'
}
