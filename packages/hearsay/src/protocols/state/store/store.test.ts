import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { STORE_TAGS } from '../../../core/tags.ts'
import { SlowStorage } from '../../../../../../test/support/slow-storage.ts'
import { StoreError } from '../index.ts'
import type { StoreChange } from './entry.ts'
import type { Ask, News, StoreMessage } from './messages.ts'
import type { StoreOptions } from './options.ts'
import type { ConflictPolicy } from './policies.ts'
import { seal, unseal } from './record.ts'
import { MemoryStorage } from './storage.ts'
import { Store, type StoreSetup } from './store.ts'

const [B, C] = [1 as PeerId, 2 as PeerId]
const NOW = 1_000_000_000
const SECRET = new Uint8Array(16)
const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))

/** A store whose only peer is B, and whose wall clock goes with its timers unless it is set. */
class Bench {
  readonly env: RecordingEnv
  readonly storage: MemoryStorage
  readonly store: Store
  offMs = 0

  constructor(options: Partial<StoreOptions> = {}, setup: Partial<StoreSetup> = {}, seed = 1) {
    this.env = new RecordingEnv({ seed })
    this.storage = new MemoryStorage()
    const wallMs = (): number => NOW + this.env.now() + this.offMs
    const sampler = { neighbours: [B], sample: (count: number) => (count > 0 ? [B] : []) }
    this.store = new Store(this.env, sampler, { storage: this.storage, secret: SECRET, wallMs, ...setup }, options)
    this.store.start()
  }

  read(key: string): string[] | undefined {
    return this.store.get(key)?.values.map((value) => Buffer.from(value).toString())
  }

  sent(): StoreMessage[] {
    return this.env.takeSent().map(({ message }) => message as StoreMessage)
  }

  pass(ms: number): void {
    this.env.advance(this.store, ms)
  }
}

/** The record that another node makes of a write. */
function recordOf(key: string, value: string, offMs = 0): Uint8Array {
  const other = new Bench({}, {}, 7)
  other.offMs = offMs
  other.store.set(key, bytes(value))
  return other.storage.get(key) as Uint8Array
}

/** What a function returns, or the code of what it throws. */
function outcomeOf(action: () => unknown): unknown {
  try {
    return action()
  } catch (error) {
    return (error as StoreError).code
  }
}

function news(...records: readonly Uint8Array[]): News {
  return { tag: STORE_TAGS.news, turn: 0, isMailed: false, records }
}

describe('a store', () => {
  it('reads what was written, key by key and in order', () => {
    const { store } = new Bench()
    for (const key of ['b/2', 'a', 'b/1', 'c']) store.set(key, bytes(key))
    store.delete('a')
    expect(store.get('a')).toBeUndefined()
    expect([...store.entries('b/')].map(([key, { values }]) => [key, values])).toEqual([
      ['b/1', [bytes('b/1')]],
      ['b/2', [bytes('b/2')]],
    ])
    expect([...store.entries()]).toHaveLength(3)
    for (const [key] of store.entries()) store.delete(key)
    expect([...store.entries()]).toEqual([])
  })

  it('writes all of a batch or nothing', () => {
    const bench = new Bench({ maxValueBytes: 3, maxRecords: 3 })
    const write = (...keys: readonly string[]): void =>
      bench.store.batch(keys.map((key) => ({ key, value: bytes(key.slice(0, 9)) })))
    write('a', 'b', 'a')
    for (const [wrong, code] of [
      ['long', 'ERR_TOO_LARGE'],
      ['', 'ERR_BAD_KEY'],
      ['\ud800', 'ERR_BAD_KEY'],
      ['é'.repeat(257), 'ERR_BAD_KEY'],
    ]) {
      expect(() => write('c', wrong as string)).toThrow(expect.objectContaining({ code }))
    }
    expect(() => write('c', 'd')).toThrow('there are 2 records: no room for 2 more')
    expect(() => bench.store.set('c', bytes('c'), { ttlMs: 0 })).toThrow(RangeError)
    expect([...bench.storage.keys('')]).toEqual(['a', 'b'])
    write('a', 'c')
    expect([...bench.storage.keys('')]).toEqual(['a', 'b', 'c'])
  })

  it('lets a value expire, and tells of it', () => {
    const bench = new Bench()
    const changes: StoreChange[] = []
    bench.store.watch('', (change) => changes.push(change))
    bench.store.set('a', bytes('1'), { ttlMs: 1500 })
    bench.pass(1499)
    expect(bench.read('a')).toEqual(['1'])
    bench.pass(2)
    expect(bench.read('a')).toBeUndefined()
    bench.pass(1000)
    expect(changes.map(({ key, entry }) => [key, entry !== undefined])).toEqual([
      ['a', true],
      ['a', false],
    ])
    expect(bench.storage.get('a')?.length).toBeLessThan(40)
  })

  it('writes later than what is stored, though the clock was set back', () => {
    const bench = new Bench()
    bench.store.set('a', bytes('1'))
    bench.offMs = -500_000
    const { store } = new Bench({}, { storage: bench.storage, wallMs: () => NOW - 500_000 }, 2)
    store.set('a', bytes('2'))
    expect(store.get('a')?.values).toEqual([bytes('2')])
    bench.store.onMessage(B, news(bench.storage.get('a') as Uint8Array))
    expect(bench.read('a')).toEqual(['2'])
  })

  it('shows several values as its policies say, the longest prefix first', () => {
    const longest: ConflictPolicy = (values) => values.reduce((a, b) => (b.length > a.length ? b : a))
    const conflicts = { 'x/': 'all', 'x/longest/': longest } as const
    const bench = new Bench({}, { conflicts })
    for (const key of ['x/a', 'x/longest/a', 'y']) {
      bench.store.set(key, bytes('ours, the longest'))
      bench.store.onMessage(B, news(recordOf(key, 'theirs', 10)))
    }
    expect(bench.read('x/a')).toEqual(['theirs', 'ours, the longest'])
    expect(bench.read('x/longest/a')).toEqual(['ours, the longest'])
    expect(bench.read('y')).toEqual(['theirs'])
  })

  it('replaces only what its writer has read, if it says what that was', () => {
    const bench = new Bench({}, { conflicts: { '': 'all' } })
    bench.store.set('a', bytes('1'))
    const seen = bench.store.get('a')?.seen ?? []
    bench.store.onMessage(B, news(recordOf('a', 'meanwhile')))
    bench.store.set('a', bytes('2'), { seen })
    expect(bench.read('a')).toEqual(['2', 'meanwhile'])
  })
})

describe('who watches', () => {
  it('hears of its prefix, and after a break once of each key that has changed', () => {
    const { store } = new Bench()
    const heard: string[] = []
    const watch = (since?: number): (() => void) =>
      store.watch('a', ({ key, entry }) => heard.push(`${key}=${entry?.values.join() ?? ''}`), since)
    const end = watch()
    for (const key of ['a1', 'b', 'a2']) store.set(key, Uint8Array.of(1))
    end()
    const { version } = store
    for (const n of [2, 3]) store.set('a1', Uint8Array.of(n))
    store.delete('a2')
    expect(heard.splice(0)).toEqual(['a1=1', 'a2=1'])
    watch(version)
    expect(heard.splice(0)).toEqual(['a1=3', 'a2='])
  })

  it('hears of everything if the store has started anew since', () => {
    const first = new Bench()
    for (const key of ['a', 'b']) first.store.set(key, bytes('1'))
    const { store } = new Bench({}, { storage: first.storage }, 2)
    const heard: string[] = []
    store.watch('', ({ key }) => heard.push(key), first.store.version)
    expect(heard).toEqual(['a', 'b'])
  })
})

describe('what others send', () => {
  it('is passed on once if it is new, unless its writer tells everybody', () => {
    const bench = new Bench()
    bench.store.onMessage(C, { ...news(recordOf('b', '1')), isMailed: true })
    expect(bench.sent()).toEqual([])
    const message = news(recordOf('a', '1'))
    bench.store.onMessage(C, message)
    expect(bench.sent()).toEqual([message])
    bench.store.onMessage(C, message)
    expect(bench.sent()).toEqual([])
  })

  it('is answered once it is durable, if that is wanted; not if any of it is refused', () => {
    const storage = new SlowStorage()
    const bench = new Bench({ maxRecords: 2 }, { storage })
    const [a, b, c] = ['a', 'b', 'c'].map((key) => recordOf(key, '1')) as [Uint8Array, Uint8Array, Uint8Array]
    const mail = (turn: number, ...records: readonly Uint8Array[]): News => ({
      ...news(...records),
      turn,
      isMailed: true,
    })
    for (const turn of [1, 2]) bench.store.onMessage(B, mail(turn, a))
    bench.store.onMessage(C, mail(0, b))
    expect(bench.sent()).toEqual([])
    storage.flush()
    bench.store.onMessage(B, mail(3, a, c))
    bench.store.onMessage(B, mail(4, a, b))
    storage.flush()
    expect(bench.sent()).toEqual([1, 2, 4].map((turn) => ({ tag: STORE_TAGS.kept, turn })))
  })

  it('goes no further if one bit is not as it was; the peer and the key are told', () => {
    const bench = new Bench()
    const whole = recordOf('a', '1')
    for (let bit = 0; bit < 8 * whole.length; bit++) {
      const damaged = whole.slice()
      damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7))
      bench.store.onMessage(C, news(damaged))
    }
    expect([bench.sent(), [...bench.storage.keys('')]]).toEqual([[], []])
    const events = bench.env.takeEvents()
    expect(events).toHaveLength(8 * whole.length)
    expect(events.at(-1)).toEqual({
      type: 'store-refused',
      from: C,
      key: 'a',
      reason: expect.stringContaining('checksum') as string,
    })
  })

  it('is refused if it is from the future, too large, one too many, or no record of a store', () => {
    const bench = new Bench({ maxValueBytes: 5, maxRecords: 1 })
    const { versions, seen } = unseal(recordOf('a', '1'))
    const nameless = seal({ key: '', versions, seen }).bytes
    const wrong = [recordOf('late', '1', 60_001), recordOf('large', '123456'), nameless]
    bench.store.onMessage(C, news(...wrong, recordOf('a', '1', 60_000)))
    bench.store.onMessage(C, news(recordOf('more', '1')))
    expect(bench.env.takeEvents().map((event) => (event as { key?: string }).key)).toEqual([
      'late',
      'large',
      '',
      'more',
    ])
    expect([...bench.store.entries()].map(([key]) => key)).toEqual(['a'])
  })
})

describe('the size of a store', () => {
  it('is how many keys have a value, whatever became of the others', () => {
    const bench = new Bench()
    for (const key of ['a', 'b', 'c', 'd']) bench.store.set(key, bytes('1'))
    bench.store.set('a', bytes('2'))
    bench.store.delete('b')
    bench.store.set('c', bytes('short'), { ttlMs: 500 })
    expect(bench.store.size).toBe(3)
    bench.pass(2000)
    expect(bench.store.size).toBe(2)
    const damaged = (bench.storage.get('d') as Uint8Array).slice()
    damaged[9] = (damaged[9] as number) ^ 1
    bench.storage.write([['d', damaged]], () => undefined)
    expect([() => bench.store.get('d'), () => bench.store.size].map(outcomeOf)).toEqual(['ERR_DAMAGED', 1])
  })
})

describe('what is damaged in the storage', () => {
  it('is neither read nor sent, is told, and comes back from others', () => {
    const bench = new Bench()
    const record = recordOf('a', '1')
    bench.store.onMessage(B, news(record))
    const { digest } = bench.store
    const damaged = record.slice()
    damaged[20] = (damaged[20] as number) ^ 4
    bench.storage.write([['a', damaged]], () => undefined)
    expect(() => bench.store.get('a')).toThrow(StoreError)
    expect(bench.env.takeEvents()).toMatchObject([{ type: 'store-refused', from: 0, key: 'a' }])
    expect(bench.store.digest).not.toBe(digest)
    bench.sent()
    bench.store.onMessage(B, { tag: STORE_TAGS.want, turn: 5, ids: [unseal(record).id] })
    expect(bench.sent()).toEqual([{ tag: STORE_TAGS.portion, turn: 5, records: [], number: 0, isLast: true }])
    bench.store.onMessage(B, news(record))
    expect([bench.read('a'), bench.store.digest]).toEqual([['1'], digest])
  })
})

describe('a comparison', () => {
  /** The first message of one that a store with one key begins. */
  function begun(): readonly [Bench, Ask] {
    const bench = new Bench()
    bench.store.set('a', bytes('1'))
    bench.sent()
    bench.pass(1001)
    return [bench, bench.sent().at(-1) as Ask]
  }

  it('is asked for again while no answer comes, and given up in the end', () => {
    const bench = new Bench()
    bench.pass(5000)
    const turns = bench.sent().map((message) => (message as Ask).turn)
    expect(turns.filter((turn) => turn === turns[0])).toHaveLength(4)
    expect(new Set(turns).size).toBe(2)
  })

  it('ends if the answer makes no sense, and the peer is told', () => {
    for (const [body, heardUntilMs, reason] of [
      [bytes('nonsense'), 0, /cut off|too large|more than/],
      [bytes(''), NOW + 100_000, /it names a time \d+ ms later/],
    ] as const) {
      const [bench, { turn }] = begun()
      bench.store.onMessage(B, { tag: STORE_TAGS.answer, turn, heardUntilMs, body })
      expect(bench.env.takeEvents()).toMatchObject([
        { type: 'store-refused', from: B, key: undefined, reason: expect.stringMatching(reason) as string },
      ])
      bench.pass(1001)
      expect((bench.sent().at(-1) as Ask).turn).not.toBe(turn)
    }
  })

  it('of two stores ends with what one of them lacks', () => {
    const [bench, ask] = begun()
    const other = new Bench({}, {}, 3)
    for (let i = 0; i < 3; i++) other.store.set(`b${i}`, bytes(`${i}`))
    other.sent()
    let message: StoreMessage | undefined = ask
    for (let to = other; message !== undefined; to = to === other ? bench : other) {
      to.store.onMessage(B, message)
      ;[message] = to.sent()
    }
    expect([...bench.store.entries()].map(([key]) => key)).toEqual(['a', 'b0', 'b1', 'b2'])
  })

  it('is not answered with nonsense, and does no harm', () => {
    const [bench, ask] = begun()
    const reason = expect.stringMatching(/cut off/) as string
    bench.store.onMessage(C, { ...ask, body: Uint8Array.of(3) })
    expect([bench.sent(), bench.env.takeEvents()]).toMatchObject([[], [{ type: 'store-refused', from: C, reason }]])
  })

  it('asks again only for what has not come', () => {
    const [bench, ask] = begun()
    const other = new Bench({}, {}, 3)
    for (let i = 0; i < 3; i++) other.store.set(`b${i}`, bytes(`${i}`))
    other.sent()
    let message: StoreMessage | undefined = ask
    for (let to = other; message?.tag !== STORE_TAGS.want; to = to === other ? bench : other) {
      to.store.onMessage(B, message as StoreMessage)
      ;[message] = to.sent()
    }
    const { turn, ids } = message
    const records = [other.storage.get('b1') as Uint8Array]
    bench.store.onMessage(B, { tag: STORE_TAGS.portion, turn, records, number: 0, isLast: false }) // the rest is lost
    bench.pass(11_000)
    const [again] = bench.sent().filter(({ tag }) => tag === STORE_TAGS.want) as [typeof message]
    expect([ids.length, again.ids.length]).toEqual([3, 2])
  })

  it('is answered by each of the secrets that are known here, and by no other', () => {
    const [oldSecret, newSecret, foreign] = [1, 2, 3].map((byte) => new Uint8Array(16).fill(byte)) as [
      Uint8Array,
      Uint8Array,
      Uint8Array,
    ]
    const bench = new Bench({}, { secret: newSecret, otherSecrets: [oldSecret] })
    bench.store.set('a', bytes('1'))
    bench.sent()
    const answersTo = (secret: Uint8Array): number => {
      const other = new Bench({}, { secret }, 3)
      other.store.set('b', bytes('2'))
      other.store.compare()
      bench.store.onMessage(C, other.sent().at(-1) as Ask)
      return bench.sent().length
    }
    expect([oldSecret, newSecret, foreign].map(answersTo)).toEqual([1, 1, 0])
    expect(bench.env.takeEvents()).toMatchObject([{ from: C, reason: 'it compares by another secret than this node' }])
  })
})
