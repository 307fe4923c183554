import { avalanche, hashText, partitionPoint } from 'hearsay-common'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { Peers } from '../../../core/ports.ts'
import { LAZY_PUSH_TAGS, type LazyPushEvent, type LazyPushMessage, MAX_IDS, MAX_ITEMS } from './protocol.ts'

/**
 * Spreads items by lazy push: a node offers ids, and peers request the items that they lack. Until a valid copy
 * arrives, a node requests the item from every peer that offers it. A single malicious peer therefore cannot withhold
 * an item.
 */
export abstract class LazyPush implements Layer<LazyPushMessage> {
  protected readonly env: Env<LazyPushMessage, LazyPushEvent>
  protected readonly peers: Peers
  readonly #name: string
  /** The hash ring: the members, sorted by the hash of their names. */
  #ring: readonly { readonly hash: number; readonly peer: PeerId }[] | undefined

  constructor(env: Env<LazyPushMessage, LazyPushEvent>, peers: Peers, name: string) {
    this.env = env
    this.peers = peers
    this.#name = name
  }

  start(): void {}

  abstract onTimer(kind: number, key: number): void

  onMessage(from: PeerId, message: LazyPushMessage): void {
    if (message.tag === LAZY_PUSH_TAGS.items) {
      for (const item of message.items) this.receive(from, item)
    } else if (message.tag === LAZY_PUSH_TAGS.offer) {
      const ids = message.ids.filter((id) => this.lacks(id))
      if (ids.length > 0) this.env.send(from, { tag: LAZY_PUSH_TAGS.request, ids }, 'connection')
    } else {
      const items = [...new Set(message.ids)].flatMap((id) => this.find(id) ?? [])
      for (let at = 0; at < items.length; at += MAX_ITEMS)
        this.env.send(from, { tag: LAZY_PUSH_TAGS.items, items: items.slice(at, at + MAX_ITEMS) }, 'connection')
    }
  }

  onEvent({ type }: LayerEvent): void {
    if (type === 'member-joined' || type === 'member-gone') this.#ring = undefined
  }

  protected abstract lacks(id: string): boolean
  protected abstract find(id: string): Uint8Array | undefined
  protected abstract receive(from: PeerId, item: Uint8Array): void

  protected offer(to: PeerId, ids: readonly string[]): void {
    for (let at = 0; at < ids.length; at += MAX_IDS)
      this.env.send(to, { tag: LAZY_PUSH_TAGS.offer, ids: ids.slice(at, at + MAX_IDS) }, 'connection')
  }

  /** Returns the peers at the given `distances` after `key` on the hash ring. The result excludes this node. */
  protected successors(distances: readonly number[], key: string = this.#name): PeerId[] {
    const ring = (this.#ring ??= [this.env.self, ...this.peers.neighbors]
      .map((peer) => ({ hash: placeOf(this.peers.nameOf(peer) ?? this.#name), peer }))
      .sort((a, b) => a.hash - b.hash))
    const place = placeOf(key)
    const start = partitionPoint(ring, ({ hash }) => hash < place)
    return distances
      .filter((distance) => distance < ring.length)
      .flatMap((distance) => ring[(start + distance) % ring.length]?.peer ?? [])
      .filter((peer) => peer !== this.env.self)
  }
}

function placeOf(text: string): number {
  return avalanche(hashText(text))
}
