import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../core/env.ts'
import { RecordingEnv } from '../../../core/recording-env.ts'
import { SlowStorage } from '../../../../../../test/support/slow-storage.ts'
import { StoreError } from '../index.ts'
import type { StoreChange } from './entry.ts'
import { type ReconcileRequest, type RecordPush, STORE_TAGS, type StoreMessage } from './messages.ts'
import type { StoreOptions } from './options.ts'
import type { ConflictPolicy } from './policies.ts'
import { encodeRecord, decodeRecord } from './record.ts'
import { MemoryStorage } from './storage.ts'
import { StoreReplica, type StoreReplicaSetup } from './store-replica.ts'

type Want = Extract<StoreMessage, { readonly tag: typeof STORE_TAGS.want }>

const [B, C] = [1 as PeerId, 2 as PeerId]
const NOW = 1_000_000_000
const SECRET = new Uint8Array(16)
const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))

/** A replica whose only peer is B. Its wall clock follows virtual time plus an adjustable offset. */
class Fixture {
  readonly env: RecordingEnv
  readonly storage: MemoryStorage
  readonly store: StoreReplica
  offsetMs = 0

  constructor(options: Partial<StoreOptions> = {}, setup: Partial<StoreReplicaSetup> = {}, seed = 1) {
    this.env = new RecordingEnv({ seed })
    this.storage = new MemoryStorage()
    const wallMs = (): number => NOW + this.env.now() + this.offsetMs
    const sampler = { neighbors: [B], sample: (count: number) => (count > 0 ? [B] : []) }
    this.store = new StoreReplica(
      this.env,
      sampler,
      { storage: this.storage, secret: SECRET, wallMs, ...setup },
      options,
    )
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

/** Returns the encoded record of a write made on another node. */
function recordOf(key: string, value: string, offsetMs = 0): Uint8Array {
  const other = new Fixture({}, {}, 7)
  other.offsetMs = offsetMs
  other.store.set(key, bytes(value))
  return other.storage.get(key) as Uint8Array
}

/** Returns the function's result, or the code of the error that it throws. */
function outcomeOf(action: () => unknown): unknown {
  try {
    return action()
  } catch (error) {
    return (error as StoreError).code
  }
}

function push(...records: readonly Uint8Array[]): RecordPush {
  return { tag: STORE_TAGS.updates, requestId: 0, isDirect: false, records }
}

describe('StoreReplica', () => {
  it('reads written keys individually and in order', () => {
    const { store } = new Fixture()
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

  it('applies a batch atomically', () => {
    const fixture = new Fixture({ maxValueBytes: 3, maxRecords: 3 })
    const write = (...keys: readonly string[]): void =>
      fixture.store.batch(keys.map((key) => ({ key, value: bytes(key.slice(0, 9)) })))
    write('a', 'b', 'a')
    for (const [invalid, code] of [
      ['long', 'ERR_TOO_LARGE'],
      ['', 'ERR_BAD_KEY'],
      ['\ud800', 'ERR_BAD_KEY'],
      ['é'.repeat(257), 'ERR_BAD_KEY'],
    ]) {
      expect(() => write('c', invalid as string)).toThrow(expect.objectContaining({ code }))
    }
    expect(() => write('c', 'd')).toThrow('the store has 2 records: adding 2 would exceed maxRecords')
    expect(() => fixture.store.set('c', bytes('c'), { ttlMs: 0 })).toThrow(RangeError)
    expect([...fixture.storage.entries('')].map(([key]) => key)).toEqual(['a', 'b'])
    write('a', 'c')
    expect([...fixture.storage.entries('')].map(([key]) => key)).toEqual(['a', 'b', 'c'])
  })

  it('expires a value and notifies watchers', () => {
    const fixture = new Fixture()
    const changes: StoreChange[] = []
    fixture.store.watch('', (change) => changes.push(change))
    fixture.store.set('a', bytes('1'), { ttlMs: 1500 })
    fixture.pass(1499)
    expect(fixture.read('a')).toEqual(['1'])
    fixture.pass(2)
    expect(fixture.read('a')).toBeUndefined()
    fixture.pass(1000)
    expect(changes.map(({ key, entry }) => [key, entry !== undefined])).toEqual([
      ['a', true],
      ['a', false],
    ])
    expect(fixture.storage.get('a')?.length).toBeLessThan(40)
  })

  it('overwrites a stored value after the clock was set back', () => {
    const fixture = new Fixture()
    fixture.store.set('a', bytes('1'))
    fixture.offsetMs = -500_000
    const { store } = new Fixture({}, { storage: fixture.storage, wallMs: () => NOW - 500_000 }, 2)
    store.set('a', bytes('2'))
    expect(store.get('a')?.values).toEqual([bytes('2')])
    fixture.store.onMessage(B, push(fixture.storage.get('a') as Uint8Array))
    expect(fixture.read('a')).toEqual(['2'])
  })

  it('applies the conflict policy of the longest matching prefix', () => {
    const longest: ConflictPolicy = (values) => values.reduce((a, b) => (b.length > a.length ? b : a))
    const conflicts = { 'x/': 'all', 'x/longest/': longest } as const
    const fixture = new Fixture({}, { conflicts })
    for (const key of ['x/a', 'x/longest/a', 'y']) {
      fixture.store.set(key, bytes('ours, the longest'))
      fixture.store.onMessage(B, push(recordOf(key, 'theirs', 10)))
    }
    expect(fixture.read('x/a')).toEqual(['theirs', 'ours, the longest'])
    expect(fixture.read('x/longest/a')).toEqual(['ours, the longest'])
    expect(fixture.read('y')).toEqual(['theirs'])
  })

  it('replaces only the values in the given causal context', () => {
    const fixture = new Fixture({}, { conflicts: { '': 'all' } })
    fixture.store.set('a', bytes('1'))
    const seen = fixture.store.get('a')?.seen ?? []
    fixture.store.onMessage(B, push(recordOf('a', 'meanwhile')))
    fixture.store.set('a', bytes('2'), { seen })
    expect(fixture.read('a')).toEqual(['2', 'meanwhile'])
  })
})

describe('watch', () => {
  it('reports changes under its prefix, and replays each changed key once on resume', () => {
    const { store } = new Fixture()
    const events: string[] = []
    const watch = (since?: number): (() => void) =>
      store.watch('a', ({ key, entry }) => events.push(`${key}=${entry?.values.join() ?? ''}`), since)
    const end = watch()
    for (const key of ['a1', 'b', 'a2']) store.set(key, Uint8Array.of(1))
    end()
    const { version } = store
    for (const n of [2, 3]) store.set('a1', Uint8Array.of(n))
    store.delete('a2')
    expect(events.splice(0)).toEqual(['a1=1', 'a2=1'])
    watch(version)
    expect(events.splice(0)).toEqual(['a1=3', 'a2='])
  })

  it('replays all keys for a version from before a restart', () => {
    const first = new Fixture()
    for (const key of ['a', 'b']) first.store.set(key, bytes('1'))
    const { store } = new Fixture({}, { storage: first.storage }, 2)
    const events: string[] = []
    store.watch('', ({ key }) => events.push(key), first.store.version)
    expect(events).toEqual(['a', 'b'])
  })
})

describe('a pushed record', () => {
  it('is forwarded once if new, unless the writer pushed it to all peers', () => {
    const fixture = new Fixture()
    fixture.store.onMessage(C, { ...push(recordOf('b', '1')), isDirect: true })
    expect(fixture.sent()).toEqual([])
    const message = push(recordOf('a', '1'))
    fixture.store.onMessage(C, message)
    expect(fixture.sent()).toEqual([message])
    fixture.store.onMessage(C, message)
    expect(fixture.sent()).toEqual([])
  })

  it('is acknowledged on request once durable, unless part of the push is rejected', () => {
    const storage = new SlowStorage()
    const fixture = new Fixture({ maxRecords: 2 }, { storage })
    const [a, b, c] = ['a', 'b', 'c'].map((key) => recordOf(key, '1')) as [Uint8Array, Uint8Array, Uint8Array]
    const directPush = (requestId: number, ...records: readonly Uint8Array[]): RecordPush => ({
      ...push(...records),
      requestId,
      isDirect: true,
    })
    for (const requestId of [1, 2]) fixture.store.onMessage(B, directPush(requestId, a))
    fixture.store.onMessage(C, directPush(0, b))
    expect(fixture.sent()).toEqual([])
    storage.flush()
    fixture.store.onMessage(B, directPush(3, a, c))
    fixture.store.onMessage(B, directPush(4, a, b))
    storage.flush()
    expect(fixture.sent()).toEqual([1, 2, 4].map((requestId) => ({ tag: STORE_TAGS.writeAck, requestId })))
  })

  it('is rejected if any bit is flipped, with an event that names the peer and key', () => {
    const fixture = new Fixture()
    const whole = recordOf('a', '1')
    for (let bit = 0; bit < 8 * whole.length; bit++) {
      const damaged = whole.slice()
      damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7))
      fixture.store.onMessage(C, push(damaged))
    }
    expect([fixture.sent(), [...fixture.storage.entries('')].map(([key]) => key)]).toEqual([[], []])
    const events = fixture.env.takeEvents()
    expect(events).toHaveLength(8 * whole.length)
    expect(events.at(-1)).toEqual({
      type: 'store-rejected',
      from: C,
      key: 'a',
      reason: expect.stringContaining('checksum') as string,
    })
  })

  it('is rejected if it is from the future, too large, over the record limit or invalid', () => {
    const fixture = new Fixture({ maxValueBytes: 5, maxRecords: 1 })
    const { versions, seen } = decodeRecord(recordOf('a', '1'))
    const nameless = encodeRecord({ key: '', versions, seen }).bytes
    const invalid = [recordOf('late', '1', 60_001), recordOf('large', '123456'), nameless]
    fixture.store.onMessage(C, push(...invalid, recordOf('a', '1', 60_000)))
    fixture.store.onMessage(C, push(recordOf('more', '1')))
    expect(fixture.env.takeEvents().map((event) => (event as { key?: string }).key)).toEqual([
      'late',
      'large',
      '',
      'more',
    ])
    expect([...fixture.store.entries()].map(([key]) => key)).toEqual(['a'])
  })
})

describe('the size of a store', () => {
  it('excludes deleted, expired and corrupt keys', () => {
    const fixture = new Fixture()
    for (const key of ['a', 'b', 'c', 'd']) fixture.store.set(key, bytes('1'))
    fixture.store.set('a', bytes('2'))
    fixture.store.delete('b')
    fixture.store.set('c', bytes('short'), { ttlMs: 500 })
    expect(fixture.store.size).toBe(3)
    fixture.pass(2000)
    expect(fixture.store.size).toBe(2)
    const damaged = (fixture.storage.get('d') as Uint8Array).slice()
    damaged[9] = (damaged[9] as number) ^ 1
    fixture.storage.write([['d', damaged]], () => undefined)
    expect([() => fixture.store.get('d'), () => fixture.store.size].map(outcomeOf)).toEqual(['ERR_CORRUPT', 1])
  })
})

describe('a corrupt stored record', () => {
  it('is reported, is neither read nor sent, and is restored from a peer', () => {
    const fixture = new Fixture()
    const record = recordOf('a', '1')
    fixture.store.onMessage(B, push(record))
    const { digest } = fixture.store
    const damaged = record.slice()
    damaged[20] = (damaged[20] as number) ^ 4
    fixture.storage.write([['a', damaged]], () => undefined)
    expect(() => fixture.store.get('a')).toThrow(StoreError)
    expect(fixture.env.takeEvents()).toMatchObject([{ type: 'store-rejected', from: 0, key: 'a' }])
    expect(fixture.store.digest).not.toBe(digest)
    fixture.sent()
    fixture.store.onMessage(B, { tag: STORE_TAGS.want, requestId: 5, ids: [decodeRecord(record).id] })
    expect(fixture.sent()).toEqual([{ tag: STORE_TAGS.batch, requestId: 5, records: [], number: 0, isLast: true }])
    fixture.store.onMessage(B, push(record))
    expect([fixture.read('a'), fixture.store.digest]).toEqual([['1'], digest])
  })
})

describe('a comparison', () => {
  /** Returns a replica with one key and the first request of its comparison. */
  function begun(): readonly [Fixture, ReconcileRequest] {
    const fixture = new Fixture()
    fixture.store.set('a', bytes('1'))
    fixture.sent()
    fixture.pass(1001)
    return [fixture, fixture.sent().at(-1) as ReconcileRequest]
  }

  it('retries an unanswered request and eventually gives up', () => {
    const fixture = new Fixture()
    fixture.pass(5000)
    const turns = fixture.sent().map((message) => (message as ReconcileRequest).requestId)
    expect(turns.filter((requestId) => requestId === turns[0])).toHaveLength(4)
    expect(new Set(turns).size).toBe(2)
  })

  it('aborts on an invalid response and reports the peer', () => {
    for (const [body, syncedUntilMs, reason] of [
      [bytes('nonsense'), 0, /truncated|too large|more than/],
      [bytes(''), NOW + 100_000, /sync time is \d+ ms later/],
    ] as const) {
      const [fixture, { requestId }] = begun()
      fixture.store.onMessage(B, { tag: STORE_TAGS.response, requestId, syncedUntilMs, body })
      expect(fixture.env.takeEvents()).toMatchObject([
        { type: 'store-rejected', from: B, key: undefined, reason: expect.stringMatching(reason) as string },
      ])
      fixture.pass(1001)
      expect((fixture.sent().at(-1) as ReconcileRequest).requestId).not.toBe(requestId)
    }
  })

  it('fetches the records that the initiator lacks', () => {
    const [fixture, request] = begun()
    const other = new Fixture({}, {}, 3)
    for (let i = 0; i < 3; i++) other.store.set(`b${i}`, bytes(`${i}`))
    other.sent()
    let message: StoreMessage | undefined = request
    for (let to = other; message !== undefined; to = to === other ? fixture : other) {
      to.store.onMessage(B, message)
      ;[message] = to.sent()
    }
    expect([...fixture.store.entries()].map(([key]) => key)).toEqual(['a', 'b0', 'b1', 'b2'])
  })

  it('rejects an invalid request without responding', () => {
    const [fixture, request] = begun()
    const reason = expect.stringMatching(/truncated/) as string
    fixture.store.onMessage(C, { ...request, body: Uint8Array.of(3) })
    expect([fixture.sent(), fixture.env.takeEvents()]).toMatchObject([
      [],
      [{ type: 'store-rejected', from: C, reason }],
    ])
  })

  /** Returns a replica, a peer with three records that it lacks, and its request for them. */
  function fetching(): readonly [Fixture, Fixture, Want] {
    const [fixture, request] = begun()
    const other = new Fixture({}, {}, 3)
    for (let i = 0; i < 3; i++) other.store.set(`b${i}`, bytes(`${i}`))
    other.sent()
    let message: StoreMessage | undefined = request
    for (let to = other; message?.tag !== STORE_TAGS.want; to = to === other ? fixture : other) {
      to.store.onMessage(B, message as StoreMessage)
      ;[message] = to.sent()
    }
    return [fixture, other, message]
  }

  it('requests only the missing records on retry', () => {
    const [fixture, other, { requestId, ids }] = fetching()
    const records = [other.storage.get('b1') as Uint8Array]
    fixture.store.onMessage(B, { tag: STORE_TAGS.batch, requestId, records, number: 0, isLast: false }) // the rest is lost
    fixture.pass(11_000)
    const [again] = fixture.sent().filter(({ tag }) => tag === STORE_TAGS.want) as [Want]
    expect([ids.length, again.ids.length]).toEqual([3, 2])
  })

  it('does not count batches whose number exceeds the number of requested records', () => {
    const [fixture, , { requestId, ids }] = fetching()
    const batch = { tag: STORE_TAGS.batch, requestId, records: [] }
    fixture.store.onMessage(B, { ...batch, number: ids.length, isLast: false })
    fixture.store.onMessage(B, { ...batch, number: 1, isLast: true }) // batch 0 is lost
    fixture.pass(11_000)
    expect(fixture.sent().find(({ tag }) => tag === STORE_TAGS.want)).toMatchObject({ ids })
  })

  it('responds to every known secret and to no other', () => {
    const [oldSecret, newSecret, foreign] = [1, 2, 3].map((byte) => new Uint8Array(16).fill(byte)) as [
      Uint8Array,
      Uint8Array,
      Uint8Array,
    ]
    const fixture = new Fixture({}, { secret: newSecret, otherSecrets: [oldSecret] })
    fixture.store.set('a', bytes('1'))
    fixture.sent()
    const answersTo = (secret: Uint8Array): number => {
      const other = new Fixture({}, { secret }, 3)
      other.store.set('b', bytes('2'))
      other.store.compare()
      fixture.store.onMessage(C, other.sent().at(-1) as ReconcileRequest)
      return fixture.sent().length
    }
    expect([oldSecret, newSecret, foreign].map(answersTo)).toEqual([1, 1, 0])
    expect(fixture.env.takeEvents()).toMatchObject([
      { from: C, reason: 'the peer uses a different reconciliation secret' },
    ])
  })
})

describe('limits on received records', () => {
  const receive = ({ store }: Fixture, records: Uint8Array[]): void =>
    store.onMessage(B, { tag: STORE_TAGS.updates, requestId: 0, isDirect: true, records })

  it('apply maxRecords within one message', () => {
    const fixture = new Fixture({ maxRecords: 2 })
    receive(
      fixture,
      ['a', 'b', 'c'].map((key) => recordOf(key, 'value')),
    )
    expect(fixture.store.size).toBe(2)
  })

  it.each([
    [4097, Number.POSITIVE_INFINITY],
    [1, 2 ** 53],
  ])('reject a record with %i versions that expire at %d', (length, untilMs) => {
    const fixture = new Fixture()
    const versions = Array.from({ length }, (_, i) => ({
      stamp: { wallMs: NOW, logical: 0, node: length - i },
      untilMs,
      value: bytes(''),
    }))
    receive(fixture, [encodeRecord({ key: 'key', versions, seen: [] }).bytes])
    expect([fixture.store.size, fixture.env.takeEvents().map(({ type }) => type)]).toEqual([0, ['store-rejected']])
  })
})
