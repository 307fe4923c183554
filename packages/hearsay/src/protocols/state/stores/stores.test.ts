import { describe, expect, it } from 'vitest'
import { nativeBytes } from '../../../codec/index.ts'
import { AddressBook } from '../../../core/address-book.ts'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { STORE_TAGS, STORES_TAGS } from '../../../core/tags.ts'
import { MemoryStorage } from '../store/storage.ts'
import type { StoresEvent } from './events.ts'
import type { StoresMessage } from './messages.ts'
import { interestIn, numberOf, type OpenStore } from './open-store.ts'
import { Stores } from './stores.ts'

const bytes = nativeBytes(new AddressBook())
const value = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))
const [A, B, STRANGER] = [0, 1, 9].map((peer) => peer as PeerId) as [PeerId, PeerId, PeerId]

/** One node, for which whoever is in `members` is one. */
class Bench {
  readonly env: RecordingEnv
  readonly stores: Stores
  readonly #self: PeerId

  constructor(self: PeerId, members: readonly PeerId[] = [A, B]) {
    this.#self = self
    this.env = new RecordingEnv({ self, seed: 1 + self, sizeOf: (message) => bytes.write(message).length })
    const nothing = (): void => undefined
    const others = members.filter((peer) => peer !== self)
    const meetings = {
      includes: (peer: PeerId) => others.includes(peer),
      attend: nothing,
      leave: nothing,
      look: nothing,
    }
    this.stores = new Stores(this.env, { meetings, members: { neighbours: others, sample: () => others }, bytes })
  }

  open(name: string): OpenStore {
    const wallMs = (): number => 1_000_000 + this.env.now()
    return this.stores.open(name, { storage: new MemoryStorage(), secret: new Uint8Array(16), wallMs })
  }

  meet(name: string, ...peers: readonly PeerId[]): void {
    this.stores.onEvent({ type: 'met', interest: interestIn(name), peers } as never)
  }

  sent(): StoresMessage[] {
    return this.env.takeSent().map(({ message }) => message as StoresMessage)
  }

  told(): StoresEvent[] {
    return this.env.takeEvents() as StoresEvent[]
  }

  /** Lets time pass here and there, and brings what each sends to the other. */
  talkTo(other: Bench, ms: number): void {
    for (let left = ms; left > 0; left -= 10) {
      for (const [from, to] of [[this, other] as const, [other, this] as const]) {
        from.env.advance(from.stores, 10)
        for (const message of from.sent())
          to.stores.onMessage(from.#self, bytes.read(bytes.write(message)) as StoresMessage)
      }
    }
  }
}

/** Two nodes that both have a store, of which one has had it for long. */
function pair(): readonly [Bench, OpenStore, Bench, OpenStore] {
  const [one, two] = [new Bench(A), new Bench(B)]
  const first = one.open('x')
  one.env.advance(one.stores, 3000)
  one.sent()
  one.told()
  const second = two.open('x')
  two.meet('x', A)
  return [one, first, two, second]
}

describe('the stores of a node', () => {
  it('are each compared with those who have the same', () => {
    const [one, first, two, second] = pair()
    const other = one.open('y')
    first.store.set('key', value('of x'))
    other.store.set('key', value('of y'))
    one.talkTo(two, 2000)
    expect(second.store.get('key')?.values).toEqual([value('of x')])
    expect([first, second, other].map(({ partners }) => partners.live)).toEqual([[B], [A], []])
  })

  it('bring what is larger than a packet in parts', () => {
    const [one, first, two, second] = pair()
    first.store.set('large', new Uint8Array(300_000).fill(5))
    one.talkTo(two, 5000)
    expect(second.store.digest).toBe(first.store.digest)
    expect([first.traffic.recordsSent, second.traffic.recordsReceived]).toEqual([1, 1])
  })

  it('say that one is not open, and forget who says so', () => {
    const [one, first, two] = pair()
    one.meet('x', B)
    expect(first.partners.live).toEqual([B])
    two.stores.close('x')
    one.talkTo(two, 1500)
    expect(first.partners.live).toEqual([])
    one.stores.onMessage(B, { tag: STORES_TAGS.closed, store: numberOf('nothing') })
    expect(one.sent()).toEqual([])
  })

  it('listen to members only, and tell of what makes no sense', () => {
    const { stores, env } = new Bench(A)
    const part = (letter: Uint8Array): StoresMessage => ({
      tag: STORES_TAGS.part,
      id: 1,
      size: letter.length,
      at: 0,
      bytes: letter,
    })
    const foreign = bytes.write({ tag: STORES_TAGS.more, id: 1, at: 0 } as StoresMessage)
    for (const letter of [value('nonsense'), foreign]) {
      for (const peer of [STRANGER, B]) stores.onMessage(peer, part(letter))
      expect(env.takeEvents()).toMatchObject([{ type: 'store-refused', from: B, store: '' }])
    }
    expect(env.takeSent()).toEqual([])
  })

  it('do not take timers of an earlier one of their name for theirs', () => {
    const one = new Bench(A)
    one.open('x')
    one.stores.close('x')
    one.open('x')
    one.meet('x', B)
    one.sent()
    one.env.advance(one.stores, 10_000)
    const asked = one.sent().filter(({ tag }) => tag === STORE_TAGS.ask)
    expect(new Set(asked.map((message) => (message as { turn: number }).turn)).size).toBeLessThanOrEqual(5)
    expect(() => one.open('x')).toThrow('is open')
  })
})

describe('a store that has just been opened', () => {
  it('is ready when it was compared with one that has heard others', () => {
    const [one, first, two, second] = pair()
    first.store.set('key', value('1'))
    one.talkTo(two, 500)
    expect([two.told(), second.store.size]).toEqual([[{ type: 'store-ready', store: 'x' }], 1])
  })

  it('waits for such a one while there may be one, though others are there that have just begun too', () => {
    const [one, two] = [new Bench(A), new Bench(B)]
    for (const bench of [one, two]) bench.open('x')
    one.meet('x', B)
    one.talkTo(two, 1900)
    expect([one.told(), two.told()]).toEqual([[], []])
    one.talkTo(two, 200)
    expect(one.told()).toEqual([{ type: 'store-ready', store: 'x' }])
  })
})
