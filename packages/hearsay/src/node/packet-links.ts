import type { Socket } from 'node:net'
import type { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import type { Message } from '../core/message.ts'
import { type LinkListener, PacketLink } from './packet-link.ts'
import type { Outgoing } from './share-packets.ts'
import type { StreamTransport } from './tls/stream-transport.ts'

/** Links that others may have open with us. Our choice: a cluster without datagrams may have as many members. */
export const MAX_LINKS = 1024
/** Packets that wait for a link to open; more are lost, as datagrams would be. */
const MAX_QUEUED = 256
/** With more waiting for one peer, whoever publishes should pause, bytes. */
const HIGH_WATER_BYTES = 256 * 1024
/** What is large waits for its turn if more than this waits before it, bytes. */
const LOW_WATER_BYTES = 65_536
/** See {@link LinksOptions.idleMs}. */
const IDLE_MS = 60_000
/** A peer that knows no links is not dialled again for so long, ms. */
const REFUSED_MS = 60_000

/** What the links need of their runtime. */
export interface LinksOptions {
  readonly book: AddressBook
  /** Where this node is reached. */
  readonly self: PeerId
  readonly timeoutMs: number
  /** A dialler closes a link by which nothing has gone or come for so long, ms. Default 60000. */
  readonly idleMs?: number
  readonly transport: StreamTransport
  /**
   * @param trust to be called when the packet could be read: only then does the link lead to that peer. Whoever sends
   *   over it what belongs into datagrams wants to get such over it too
   */
  onPacket(bytes: Uint8Array, from: PeerId, trust: (isForDatagrams: boolean) => void): void
  /** What goes to a peer over a link in one piece. */
  pack(outgoing: readonly Outgoing[], to: PeerId | undefined): Uint8Array
  /** The peer answers, and knows no links. */
  onRefused(to: PeerId, message: Message): void
  /** No link to the peer could be opened. @param refused whether its host answered that nobody listens */
  onFailed(to: PeerId, message: Message, reason: string, refused: boolean): void
  /** A connection that began like a link and is none, or is torn. */
  onBadLink(reason: string, ip: Uint8Array): void
  /** A peer wants its datagrams over its own link from now on, or that link is gone. */
  onLink(peer: PeerId, isOpen: boolean): void
}

/** A link that is being opened. */
interface Dialling {
  readonly queue: Outgoing[]
  readonly giveUp: NodeJS.Timeout
  /** Whether the other side has taken the connection. */
  isTaken: boolean
}

/** An accepted link over which nothing has come yet that could be read. */
interface Unproven {
  readonly ip: Uint8Array
  readonly giveUp: NodeJS.Timeout
}

/** The links of a node, by peer. */
export class PacketLinks {
  readonly #options: LinksOptions
  readonly #ready = new Map<PeerId, PacketLink>()
  readonly #dialling = new Map<PeerId, Dialling>()
  readonly #refusedAt = new Map<PeerId, number>()
  readonly #peers = new Map<PacketLink, PeerId>()
  readonly #accepted = new Set<PacketLink>()
  readonly #unproven = new Map<PacketLink, Unproven>()
  /** Accepted links over which a packet has come that could be read. */
  readonly #trusted = new Set<PacketLink>()
  /** Those of them over which datagrams are wanted. */
  readonly #wanted = new Set<PacketLink>()
  /** Links that had much waiting when something was sent over them last. */
  readonly #crowded = new Set<PacketLink>()
  readonly #idleMs: number
  readonly #sweep: NodeJS.Timeout
  #isClosed = false
  /** One for all links: there may be many. */
  readonly #listener: LinkListener = {
    onHello: (link, port) => this.#onHello(link, port),
    onPacket: (link, bytes) => this.#onPacket(link, bytes),
    pack: (link, outgoing) => this.#options.pack(outgoing, this.#peers.get(link)),
    onBad: (link, reason) => this.#onBad(link, reason),
    onClose: (link) => this.#onClose(link),
  }
  /** Connections that were one link too many. */
  refused = 0

  constructor(options: LinksOptions) {
    this.#options = options
    this.#idleMs = options.idleMs ?? IDLE_MS
    this.#sweep = setInterval(() => this.#closeIdle(), this.#idleMs / 4).unref()
  }

  /** Sends over the link to a peer, which is opened if there is none. */
  send(to: PeerId, outgoing: Outgoing): void {
    const link = this.#ready.get(to)
    if (link !== undefined) {
      link.send(outgoing)
      if (link.waitingBytes > HIGH_WATER_BYTES) this.#crowded.add(link)
      return
    }
    if (performance.now() - (this.#refusedAt.get(to) ?? Number.NEGATIVE_INFINITY) < REFUSED_MS) {
      queueMicrotask(() => this.#options.onRefused(to, outgoing.message)) // not while the stack is in a handler
      return
    }
    const dialling = this.#dialling.get(to) ?? this.#dial(to)
    if (dialling.queue.length < MAX_QUEUED) dialling.queue.push(outgoing)
  }

  /** Sends a large packet to a peer that has asked for it; if its link is gone it will ask again. */
  sendLarge(to: PeerId, packet: Uint8Array): void {
    this.#ready.get(to)?.sendLarge(packet)
  }

  /** Takes over a connection whose first bytes are those of a link. */
  accept(socket: Socket, ip: Uint8Array, first: Uint8Array): void {
    if (this.#isClosed || this.#accepted.size >= MAX_LINKS) {
      this.refused++
      socket.destroy()
      return
    }
    const link = new PacketLink(socket, false, this.#listener)
    this.#accepted.add(link)
    // whoever opens a link has something to say; silent ones must not take the places of others
    const giveUp = setTimeout(() => link.close(), this.#options.timeoutMs)
    this.#unproven.set(link, { ip, giveUp })
    link.read(first)
  }

  /** Resolves when no link has so much waiting that more would soon be lost. */
  async drained(): Promise<void> {
    for (const link of this.#crowded) {
      if (link.waitingBytes > HIGH_WATER_BYTES) await new Promise<void>((resolve) => link.onceDrained(resolve))
      this.#crowded.delete(link)
    }
  }

  /** Resolves when next to nothing waits for a peer. */
  async drainedTo(peer: PeerId): Promise<void> {
    const link = this.#ready.get(peer)
    if (link === undefined || link.waitingBytes <= LOW_WATER_BYTES) return
    await new Promise<void>((resolve) => link.onceDrained(resolve))
  }

  close(): void {
    this.#isClosed = true
    clearInterval(this.#sweep)
    for (const link of [...this.#accepted, ...this.#peers.keys()]) link.close()
  }

  #dial(to: PeerId): Dialling {
    const { book, self, timeoutMs, transport } = this.#options
    const socket = transport.connect(book.hostOf(to), book.addressOf(to).port, () => {
      dialling.isTaken = true
      link.greet(book.addressOf(self).port)
    })
    const link = new PacketLink(socket, true, this.#listener)
    const dialling: Dialling = { queue: [], giveUp: setTimeout(() => link.close(), timeoutMs), isTaken: false }
    this.#dialling.set(to, dialling)
    this.#name(link, to)
    return dialling
  }

  #onHello(link: PacketLink, port: number): void {
    const accepted = this.#unproven.get(link)
    if (accepted === undefined) this.#onReady(link, this.#peers.get(link) as PeerId)
    else this.#name(link, this.#options.book.intern(accepted.ip, port))
  }

  #onReady(link: PacketLink, to: PeerId): void {
    const waiting = this.#endDialling(to)?.queue ?? []
    const theirs = this.#givesWay(to) ? this.#oneOf(this.#trusted, to) : undefined
    if (theirs === undefined) this.#ready.set(to, link)
    for (const outgoing of waiting) (theirs ?? link).send(outgoing)
    if (theirs !== undefined) link.end()
  }

  #endDialling(to: PeerId): Dialling | undefined {
    const dialling = this.#dialling.get(to)
    clearTimeout(dialling?.giveUp)
    this.#dialling.delete(to)
    return dialling
  }

  /** Of two who have dialled each other at the same time the one with the greater address uses the other's link. */
  #givesWay(peer: PeerId): boolean {
    const { book, self } = this.#options
    return book.describe(self) > book.describe(peer)
  }

  /** Who takes the connection and closes it without a hello is a peer that knows no links. */
  #giveUp(to: PeerId, { queue, isTaken }: Dialling, error: NodeJS.ErrnoException | null): void {
    if (isTaken) this.#refusedAt.set(to, performance.now())
    const reason = error?.message ?? `no connection within ${this.#options.timeoutMs} ms`
    for (const { message } of queue) {
      if (isTaken) this.#options.onRefused(to, message)
      else this.#options.onFailed(to, message, reason, error?.code === 'ECONNREFUSED')
    }
  }

  /** What we have dialled and closes without our hello knows no links. */
  #onBad(link: PacketLink, reason: string): void {
    if (link.isDialled) return
    const peer = this.#peers.get(link)
    const ip = peer === undefined ? this.#unproven.get(link)?.ip : this.#options.book.addressOf(peer).ip
    if (ip !== undefined) this.#options.onBadLink(reason, ip)
  }

  #onPacket(link: PacketLink, bytes: Uint8Array): void {
    const peer = this.#peers.get(link)
    if (peer === undefined) return
    this.#options.onPacket(bytes, peer, (isForDatagrams) => {
      if (link.isDialled) return
      this.#trust(link, peer)
      if (isForDatagrams) this.#want(link, peer)
    })
  }

  /** The peer has opened the link itself. Of several such the newest is used: an older one may be dead. */
  #trust(link: PacketLink, peer: PeerId): void {
    if (this.#trusted.has(link)) return
    this.#trusted.add(link)
    this.#endProof(link)
    const used = this.#ready.get(peer)
    if (used?.isDialled === true && !this.#givesWay(peer)) return
    this.#ready.set(peer, link)
    if (used?.isDialled === true) used.end()
  }

  #endProof(link: PacketLink): void {
    clearTimeout(this.#unproven.get(link)?.giveUp)
    this.#unproven.delete(link)
  }

  #want(link: PacketLink, peer: PeerId): void {
    if (this.#wanted.has(link)) return
    const isFirst = this.#oneOf(this.#wanted, peer) === undefined
    this.#wanted.add(link)
    if (isFirst) this.#options.onLink(peer, true)
  }

  #oneOf(links: ReadonlySet<PacketLink>, peer: PeerId): PacketLink | undefined {
    for (const link of links) if (this.#peers.get(link) === peer) return link
    return undefined
  }

  /** Ids of peers are handed on unless somebody holds them. */
  #name(link: PacketLink, peer: PeerId): void {
    this.#options.book.pin(peer)
    this.#peers.set(link, peer)
  }

  #onClose(link: PacketLink): void {
    const peer = this.#peers.get(link)
    this.#accepted.delete(link)
    this.#endProof(link)
    this.#crowded.delete(link)
    if (peer === undefined) return
    const dialling = link.isDialled && !link.isReady ? this.#endDialling(peer) : undefined
    if (dialling !== undefined && !this.#isClosed) this.#giveUp(peer, dialling, link.error)
    this.#peers.delete(link)
    this.#trusted.delete(link)
    const wasWanted = this.#wanted.delete(link)
    const other = this.#oneOf(this.#trusted, peer)
    if (this.#ready.get(peer) === link) {
      if (other === undefined) this.#ready.delete(peer)
      else this.#ready.set(peer, other)
    }
    const isLast = wasWanted && this.#oneOf(this.#wanted, peer) === undefined
    if (isLast && !this.#isClosed) this.#options.onLink(peer, false)
    this.#options.book.unpin(peer)
  }

  #closeIdle(): void {
    const now = performance.now()
    for (const [peer, link] of this.#ready) {
      if (!link.isDialled || link.idleMs(now) <= this.#idleMs) continue
      this.#ready.delete(peer)
      link.end() // what is on its way still comes
    }
    for (const [peer, at] of this.#refusedAt) if (now - at > REFUSED_MS) this.#refusedAt.delete(peer)
  }
}
