import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { STORE_TAGS } from '../store/messages.ts'
import { MemoryStorage } from '../store/storage.ts'
import type { StoreMultiplexerEvent } from './events.ts'
import { type StoreMultiplexerMessage, STORES_TAGS } from './messages.ts'
import { rendezvousKey, storeWireId, type MultiplexedStore } from './multiplexed-store.ts'
import { decodeMessage, encodeMessage } from './protocol.ts'
import { StoreMultiplexer } from './store-multiplexer.ts'

const value = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))
const [A, B, NON_MEMBER] = [0, 1, 9].map((peer) => peer as PeerId) as [PeerId, PeerId, PeerId]

/** One node with a fixed member list. */
class Fixture {
  readonly env: RecordingEnv
  readonly stores: StoreMultiplexer
  readonly #self: PeerId

  constructor(self: PeerId, members: readonly PeerId[] = [A, B]) {
    this.#self = self
    this.env = new RecordingEnv({
      self,
      seed: 1 + self,
      sizeOf: (message) => encodeMessage(message as StoreMultiplexerMessage).length,
    })
    const nothing = (): void => undefined
    const others = members.filter((peer) => peer !== self)
    const rendezvous = {
      includes: (peer: PeerId) => others.includes(peer),
      register: nothing,
      leave: nothing,
      lookup: nothing,
    }
    this.stores = new StoreMultiplexer(this.env, {
      rendezvous,
      members: { neighbors: others, sample: () => others },
    })
  }

  open(name: string): MultiplexedStore {
    const wallMs = (): number => 1_000_000 + this.env.now()
    return this.stores.open(name, { storage: new MemoryStorage(), secret: new Uint8Array(16), wallMs })
  }

  meet(name: string, ...peers: readonly PeerId[]): void {
    this.stores.onEvent({ type: 'peers-found', interest: rendezvousKey(name), peers } as never)
  }

  sent(): StoreMultiplexerMessage[] {
    return this.env.takeSent().map(({ message }) => message as StoreMultiplexerMessage)
  }

  events(): StoreMultiplexerEvent[] {
    return this.env.takeEvents() as StoreMultiplexerEvent[]
  }

  /** Advances time on both nodes and delivers their messages to each other. */
  talkTo(other: Fixture, ms: number): void {
    for (let left = ms; left > 0; left -= 10) {
      for (const [from, to] of [[this, other] as const, [other, this] as const]) {
        from.env.advance(from.stores, 10)
        for (const message of from.sent())
          to.stores.onMessage(from.#self, decodeMessage(encodeMessage(message)) as StoreMultiplexerMessage)
      }
    }
  }
}

/** Returns two nodes with the same store, the first of which has already caught up. */
function pair(): readonly [Fixture, MultiplexedStore, Fixture, MultiplexedStore] {
  const [one, two] = [new Fixture(A), new Fixture(B)]
  const first = one.open('x')
  one.env.advance(one.stores, 3000)
  one.sent()
  one.events()
  const second = two.open('x')
  two.meet('x', A)
  return [one, first, two, second]
}

describe('StoreMultiplexer', () => {
  it('syncs each store only with the peers that have it open', () => {
    const [one, first, two, second] = pair()
    const other = one.open('y')
    first.store.set('key', value('of x'))
    other.store.set('key', value('of y'))
    one.talkTo(two, 2000)
    expect(second.store.get('key')?.values).toEqual([value('of x')])
    expect([first, second, other].map(({ peers }) => peers.live)).toEqual([[B], [A], []])
  })

  it('fragments messages larger than a packet', () => {
    const [one, first, two, second] = pair()
    first.store.set('large', new Uint8Array(300_000).fill(5))
    one.talkTo(two, 5000)
    expect(second.store.digest).toBe(first.store.digest)
    expect([first.traffic.recordsSent, second.traffic.recordsReceived]).toEqual([1, 1])
  })

  it('responds that a store is closed, and forgets a peer that does so', () => {
    const [one, first, two] = pair()
    one.meet('x', B)
    expect(first.peers.live).toEqual([B])
    two.stores.close('x')
    one.talkTo(two, 1500)
    expect(first.peers.live).toEqual([])
    one.stores.onMessage(B, { tag: STORES_TAGS.closed, store: storeWireId('nothing') })
    expect(one.sent()).toEqual([])
  })

  it('ignores non-members and reports invalid messages', () => {
    const { stores, env } = new Fixture(A)
    const part = (payload: Uint8Array): StoreMultiplexerMessage => ({
      tag: STORES_TAGS.part,
      id: 1,
      size: payload.length,
      at: 0,
      bytes: payload,
    })
    const foreign = encodeMessage({ tag: STORES_TAGS.more, id: 1, at: 0 })
    for (const payload of [value('nonsense'), foreign]) {
      for (const peer of [NON_MEMBER, B]) stores.onMessage(peer, part(payload))
      expect(env.takeEvents()).toMatchObject([{ type: 'store-rejected', from: B, store: '' }])
    }
    expect(env.takeSent()).toEqual([])
  })

  it('ignores the timers of an earlier store with the same name', () => {
    const one = new Fixture(A)
    one.open('x')
    one.stores.close('x')
    one.open('x')
    one.meet('x', B)
    one.sent()
    one.env.advance(one.stores, 10_000)
    const asked = one.sent().filter(({ tag }) => tag === STORE_TAGS.request)
    expect(new Set(asked.map((message) => (message as { requestId: number }).requestId)).size).toBeLessThanOrEqual(5)
    expect(() => one.open('x')).toThrow('is already open')
  })
})

describe('a newly opened store', () => {
  it('is ready after a comparison with a peer that has caught up', () => {
    const [one, first, two, second] = pair()
    first.store.set('key', value('1'))
    one.talkTo(two, 500)
    expect([two.events(), second.store.size]).toEqual([[{ type: 'store-ready', store: 'x' }], 1])
  })

  it('waits for the timeout if all of its peers are also catching up', () => {
    const [one, two] = [new Fixture(A), new Fixture(B)]
    for (const fixture of [one, two]) fixture.open('x')
    one.meet('x', B)
    one.talkTo(two, 1900)
    expect([one.events(), two.events()]).toEqual([[], []])
    one.talkTo(two, 200)
    expect(one.events()).toEqual([{ type: 'store-ready', store: 'x' }])
  })
})
