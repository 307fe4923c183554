import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { STORE_TAGS } from '../../../core/tags.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import type { StoreOptions } from './options.ts'
import type { Session } from './session.ts'
import { MemoryStorage } from './storage.ts'
import { Store } from './store.ts'

const PEER = 1 as PeerId
const NOW = 1_700_000_000_000
const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))

/** A store that hears of others' records only when it is given them. */
class Place {
  readonly storage: MemoryStorage
  readonly env: RecordingEnv
  readonly store: Store
  offMs = 0

  constructor(seed: number, options: Partial<StoreOptions> = {}, storage: MemoryStorage = new MemoryStorage()) {
    this.storage = storage
    this.env = new RecordingEnv({ seed })
    const setup = {
      storage,
      secret: new Uint8Array(16),
      wallMs: () => NOW + this.env.now() + this.offMs,
      conflicts: { 'all/': 'all' } as const,
    }
    this.store = new Store(this.env, { neighbours: [], sample: () => [] }, setup, options)
    this.store.start()
  }

  /** Hears of what another place has of some keys. */
  hear(other: Place, ...keys: readonly string[]): void {
    const records = keys.map((key) => other.storage.get(key) as Uint8Array)
    this.store.onMessage(PEER, { tag: STORE_TAGS.news, turn: 0, isMailed: false, records })
  }
}

function read(from: Pick<Store, 'get'>, ...keys: readonly string[]): string[] {
  return keys.map(
    (key) =>
      from
        .get(key)
        ?.values.map((value) => Buffer.from(value).toString())
        .join() ?? '',
  )
}

function write(session: Session, texts: Readonly<Record<string, string>>): void {
  session.batch(Object.entries(texts).map(([key, text]) => ({ key, value: bytes(text) })))
}

describe('a session', () => {
  it('sees an answer only with its question, whoever wrote them; the store itself shows what it has', () => {
    const [ann, bob, eve] = [new Place(1), new Place(2), new Place(3)]
    write(ann.store.session(), { question: 'why?' })
    bob.hear(ann, 'question')
    const session = bob.store.session()
    expect(read(session, 'question')).toEqual(['why?'])
    write(session, { answer: 'because' })
    eve.hear(bob, 'answer')
    expect(read(eve.store, 'question', 'answer')).toEqual(['', 'because'])
    expect(read(eve.store.session(), 'question', 'answer')).toEqual(['', ''])
    eve.hear(ann, 'question')
    expect(read(eve.store.session(), 'question', 'answer')).toEqual(['why?', 'because'])
  })

  it('sees what was there before until the causes of what has replaced it are there', () => {
    const [ann, eve] = [new Place(1), new Place(2)]
    write(ann.store.session(), { a: 'old' })
    eve.hear(ann, 'a')
    const session = ann.store.session()
    write(session, { b: 'first' })
    write(session, { a: 'new' })
    eve.hear(ann, 'a')
    const theirs = eve.store.session()
    expect([read(theirs, 'a'), [...theirs.entries()].length]).toEqual([['old'], 1])
    eve.hear(ann, 'b')
    expect(read(theirs, 'a')).toEqual(['new'])
  })

  it('waits for the causes of a write that somebody replaced who did not know of it', () => {
    const [ann, bob, eve] = [new Place(1), new Place(2), new Place(3)]
    const session = ann.store.session()
    write(session, { cause: '1' })
    write(session, { hot: 'by ann' })
    write(session, { effect: '1' })
    bob.offMs = 1000
    write(bob.store.session(), { hot: 'by bob' })
    eve.hear(bob, 'hot')
    eve.hear(ann, 'effect')
    expect(read(eve.store.session(), 'hot', 'effect')).toEqual(['by bob', ''])
    bob.hear(ann, 'hot')
    eve.hear(bob, 'hot')
    expect(read(eve.store.session(), 'hot', 'effect')).toEqual(['by bob', ''])
    eve.hear(ann, 'cause')
    expect(read(eve.store.session(), 'cause', 'hot', 'effect')).toEqual(['1', 'by bob', '1'])
  })

  it('sees all of a batch or nothing, on every node', () => {
    const [ann, eve] = [new Place(1), new Place(2)]
    write(ann.store.session(), { a: '1', b: '1', c: '1' })
    for (const key of ['b', 'c']) {
      eve.hear(ann, key)
      expect(read(eve.store.session(), 'a', 'b', 'c')).toEqual(['', '', ''])
    }
    eve.hear(ann, 'a')
    expect(read(eve.store.session(), 'a', 'b', 'c')).toEqual(['1', '1', '1'])
  })

  it('reads its own write though what it did not see of the key is later, and keeps that for when it can be shown', () => {
    const [ann, eve] = [new Place(1), new Place(2)]
    const session = ann.store.session()
    write(session, { cause: '1' })
    write(session, { 'all/a': 'ann', last: 'ann' })
    eve.hear(ann, 'all/a', 'last')
    const theirs = eve.store.session()
    write(theirs, { 'all/a': 'eve' })
    write(theirs, { last: 'eve' })
    expect(read(theirs, 'all/a', 'last')).toEqual(['eve', 'eve'])
    eve.hear(ann, 'cause')
    expect(read(theirs, 'all/a', 'last')).toEqual(['eve,ann', 'eve'])
  })

  it('sees no winner where all values are kept: a deletion leaves what it did not know of, were it the earliest', () => {
    const [ann, bob, eve] = [new Place(1), new Place(2), new Place(3)]
    write(ann.store.session(), { last: 'ann', 'all/a': 'ann' })
    bob.offMs = -1000
    write(bob.store.session(), { last: 'bob', 'all/a': 'bob' })
    eve.hear(ann, 'last', 'all/a')
    eve.store.session().delete('all/a')
    for (const other of [eve, bob]) ann.hear(other, 'last', 'all/a')
    expect(read(ann.store.session(), 'last', 'all/a')).toEqual(['ann', 'bob'])
  })

  it('counts a write without a session as a cause', () => {
    const [ann, eve] = [new Place(1), new Place(2)]
    ann.store.set('question', bytes('why?'))
    const session = ann.store.session()
    read(session, 'question')
    write(session, { answer: 'because' })
    eve.hear(ann, 'answer')
    expect(read(eve.store.session(), 'answer')).toEqual([''])
    eve.hear(ann, 'question')
    expect(read(eve.store.session(), 'answer')).toEqual(['because'])
  })

  it('does not wait for what was deleted or has expired elsewhere before it could come', () => {
    const [ann, eve] = [new Place(1), new Place(2)]
    const session = ann.store.session()
    write(session, { cause: '1' })
    session.set('short', bytes('1'), { ttlMs: 2000 })
    write(session, { effect: '1' })
    eve.hear(ann, 'effect')
    eve.env.advance(eve.store, 3000)
    expect(read(eve.store.session(), 'effect')).toEqual([''])
    eve.hear(ann, 'cause')
    expect(read(eve.store.session(), 'effect')).toEqual(['1'])
  })

  it('waits no longer for a cause than it counts as one', () => {
    const [ann, eve] = [new Place(1), new Place(2, { causalMs: 5000 })]
    const session = ann.store.session()
    write(session, { lost: '1' })
    write(session, { effect: '1' })
    eve.hear(ann, 'effect')
    eve.env.advance(eve.store, 4000)
    expect(read(eve.store.session(), 'effect')).toEqual([''])
    eve.env.advance(eve.store, 3000)
    expect(read(eve.store.session(), 'effect')).toEqual(['1'])
  })

  it('sees no effect without its cause after the node has started again', () => {
    const [ann, eve] = [new Place(1), new Place(2)]
    const session = ann.store.session()
    write(session, { cause: '1' })
    write(session, { effect: '1' })
    eve.hear(ann, 'effect')
    const again = new Place(3, {}, eve.storage)
    expect(read(again.store.session(), 'effect')).toEqual([''])
    again.hear(ann, 'cause')
    expect(read(again.store.session(), 'effect')).toEqual(['1'])
  })

  it('names few causes: what was read stands for what it follows from', () => {
    const { store, storage } = new Place(1)
    for (let i = 0; i < 50; i++) {
      const session = store.session()
      for (const _ of session.entries('message/')) void _
      write(session, { [`message/${i}`]: 'hello' })
    }
    expect(storage.get('message/49')?.length).toBeLessThan(100)
    expect(store.session().token.length).toBe(2)
  })
})

describe('a session that has changed nodes', () => {
  it('goes on once the node has what the client has seen', () => {
    const [ann, eve] = [new Place(1), new Place(2)]
    const before = ann.store.session()
    let acknowledged: Uint8Array | undefined
    before.set('a', bytes('1'), {}, () => (acknowledged = before.token))
    expect(acknowledged).toEqual(before.token)
    expect(before.token.length).toBe(17)
    const after = eve.store.session(before.token)
    expect(after.isCaughtUp).toBe(false)
    for (const step of [() => after.get('a'), () => after.delete('a'), () => [...after.entries()]])
      expect(step).toThrow(expect.objectContaining({ code: 'ERR_NOT_CAUGHT_UP' }))
    eve.hear(ann, 'a')
    expect([after.isCaughtUp, ...read(after, 'a')]).toEqual([true, '1'])
    expect(after.token).toEqual(before.token)
  })

  it('refuses a token that is none, whatever it looks like', () => {
    const { store } = new Place(1)
    const session = store.session()
    write(session, { a: '1' })
    const { token } = session
    const edits = fc.array(fc.tuple(fc.nat(token.length - 1), fc.nat(255)), { minLength: 1, maxLength: 4 })
    let refused = 0
    fc.assert(
      fc.property(edits, fc.nat(token.length), (changes, length) => {
        const other = token.slice(0, length)
        for (const [place, byte] of changes) if (place < length) other[place] = byte
        try {
          void store.session(other).isCaughtUp
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError)
          refused++
        }
      }),
    )
    expect(refused).toBeGreaterThan(50)
  })
})

describe('a session that has read too much to name it', () => {
  it('reads on, but cannot write, until that is old', () => {
    const place = new Place(1, { causalMs: 5000 })
    place.store.batch(Array.from({ length: 1001 }, (_, i) => ({ key: `${i}`, value: bytes('1') })))
    const session = place.store.session()
    expect([...session.entries()]).toHaveLength(1001)
    const tooMany = expect.objectContaining({ code: 'ERR_TOO_MANY_CAUSES' }) as Error
    expect(() => write(session, { a: '1' })).toThrow(tooMany)
    expect(() => session.token).toThrow(tooMany)
    expect(read(session, '7', 'a')).toEqual(['1', ''])
    place.env.advance(place.store, 6000)
    write(session, { a: '1' })
    expect(read(session, 'a')).toEqual(['1'])
  })
})
