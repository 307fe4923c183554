import { DecodeError } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { randomStream } from '../../../../../../test/simulation/whole-node/plan.ts'
import type { StorageWrite } from '../../../core/record-storage.ts'
import { MemoryStorage } from '../../store/index.ts'
import type { Change } from './change.ts'
import { Disk } from './disk.ts'
import { ROW_KEYS } from './disk-rows.ts'
import { Entry } from './entry.ts'
import { History } from './history.ts'
import { labelOf } from './label.ts'
import { ShardCopy } from './shard-copy.ts'
import { ShardTable } from './shard-table.ts'
import { readCopy } from './stored-copy.ts'
import type { Work } from './work.ts'

const HOUR_MS = 3_600_000
const DIRECTORY = { hasDamagedCopy: false, group: () => '', search() {}, release() {} }

/** A storage whose batches become durable when the test says so. */
class SteppedStorage extends MemoryStorage {
  readonly batches: (readonly StorageWrite[])[] = []
  onDurable: (() => void) | undefined

  override write(batch: readonly StorageWrite[], onDurable: () => void): void {
    this.batches.push(batch)
    super.write(batch, () => (this.onDurable = onDurable))
  }

  get rows(): (readonly [string, Uint8Array])[] {
    return [...this.entries(ROW_KEYS.from)].filter(([key]) => key < ROW_KEYS.to)
  }

  get bytes(): number {
    return this.rows.reduce((sum, [, row]) => sum + row.length, 0)
  }

  has(text: string): boolean {
    return this.rows.some(([, row]) => Buffer.from(row).includes(text))
  }
}

/** A backup with a disk, which it has loaded. */
class Holder {
  readonly table = new ShardTable(Date.now, () => {})
  readonly storage: SteppedStorage
  readonly disk: Disk
  now: number
  wakeAt = Number.POSITIVE_INFINITY
  /** The most shards that were loaded without a pause. */
  longestStep = 0
  #version = 0

  constructor(storage = new SteppedStorage(), now = 0) {
    this.storage = storage
    this.now = now
    this.disk = new Disk(finish(readCopy(storage, 1)), DIRECTORY, this.table, {
      id: 2,
      elapsed: () => this.now,
      wallClock: () => this.now,
      time: () => 1000 * this.now,
      wake() {},
      wakeLater() {},
      wakeAfter: (delayMs) => (this.wakeAt = this.now + delayMs),
      wakeShortly() {},
      readOlder: () => new ShardCopy(),
    })
    let loaded = 0
    const restore = (id: number, copy: ShardCopy): boolean => {
      this.table.replace(this.table.open(id), copy)
      this.longestStep = Math.max(this.longestStep, ++loaded)
      return true
    }
    for (const _ of this.disk.load(new History(), restore)) loaded = 0
    this.disk.enter({ number: 1, digest: 1 })
  }

  /** The values by shard and key. */
  get content(): Record<string, string> {
    const content: Record<string, string> = {}
    for (const { id, copy } of this.table)
      for (const [key, { value = [] }] of copy.entries) content[`${id} ${key}`] = Buffer.from(value).toString()
    return content
  }

  write(id: number, key: string, value: string | undefined, ttlMs = Number.POSITIVE_INFINITY): void {
    const shard = this.table.open(id)
    const version = (this.#version = Math.max(this.#version, shard.copy.version) + 1)
    const fields = { version, expiresAt: this.now + ttlMs, label: labelOf('own'), uses: 0, usedAt: 0 }
    const entry = value === undefined ? undefined : new Entry(fields, Buffer.from(value))
    const change: Change = { view: 1, writer: 0, version, kind: 'write', entries: [{ key, entry }] }
    this.disk.onWrite({ type: 'change', shard: id, base: shard.copy, change }, false)
    this.table.apply(shard, change)
  }

  drop(id: number): void {
    this.table.drop(this.table.open(id))
    this.disk.onChange(id)
  }

  /** Stores one batch. Returns false if there was nothing to store. */
  step(): boolean {
    this.disk.flush()
    const { onDurable } = this.storage
    this.storage.onDurable = undefined
    onDurable?.()
    return onDurable !== undefined
  }

  settle(): void {
    for (let batches = 0; this.step(); batches++) expect(batches).toBeLessThan(100)
  }

  restart(): Holder {
    return new Holder(this.storage, this.now)
  }
}

function finish<T>(work: Work<T>): T {
  for (;;) {
    const { done, value } = work.next()
    if (done === true) return value
  }
}

function filled(shards: number, valueBytes: number): Holder {
  const holder = new Holder()
  for (let id = 0; id < shards; id++) holder.write(id, 'key', 'x'.repeat(valueBytes))
  holder.settle()
  return holder
}

describe('the log of a stored copy', () => {
  it('takes the changes of all shards in one batch of consecutive rows', () => {
    const holder = filled(100, 100)
    for (let id = 99; id >= 0; id -= 10) holder.write(id, 'other', 'value')
    const rows = holder.storage.rows.length
    holder.settle()
    expect(holder.storage.batches.at(-1)?.map(([key]) => key)).toEqual([holder.storage.rows[rows]?.[0]])
  })

  it('has every stored write after a crash, also in the middle of a compaction, and stays small', () => {
    const random = randomStream(1, 'disk')
    const below = (count: number): number => random() % count
    let holder = new Holder()
    let crashesInCompaction = 0
    for (let round = 0; round < 150; round++) {
      for (let left = below(40); left > 0; left--) {
        const kind = below(30)
        if (kind === 0) holder.drop(below(60))
        else holder.write(below(60), `${below(4)}`, kind < 4 ? undefined : `${round}`.padEnd(below(8000), '.'))
      }
      holder.step()
      expect(holder.storage.bytes).toBeLessThan(2_500_000)
      const isCompacting = holder.storage.batches.at(-1)?.some(([, row]) => row === undefined) === true
      if (below(isCompacting ? 2 : 40) > 0) continue
      crashesInCompaction += Number(isCompacting)
      const { content } = holder
      holder = holder.restart()
      expect(holder.content).toEqual(content)
    }
    expect(crashesInCompaction).toBeGreaterThan(3)
  })

  it('shrinks when most keys are deleted', () => {
    const holder = filled(500, 2000)
    for (let id = 10; id < 500; id++) holder.write(id, 'key', undefined)
    holder.settle()
    expect(holder.storage.bytes).toBeLessThan(50_000)
  })

  it.for([false, true])('loses a deleted value after an hour, and then rests (restart: %s)', (restarts) => {
    let holder = filled(100, 100)
    holder.write(1, 'password', 'secret')
    holder.write(1, 'password', undefined)
    holder.settle()
    holder.now = HOUR_MS / 2
    if (restarts) holder = holder.restart()
    holder.settle()
    expect([holder.storage.has('secret'), holder.wakeAt]).toEqual([true, HOUR_MS])
    holder.now = HOUR_MS
    holder.settle()
    expect(holder.storage.has('secret')).toBe(false)
    holder.now = 10 * HOUR_MS
    expect([holder.step(), holder.wakeAt]).toEqual([false, HOUR_MS])
  })

  it('names the view of the last change of each shard, also after a compaction', () => {
    const holder = filled(2, 10)
    holder.disk.enter({ number: 2, digest: 2 })
    holder.write(1, 'key', 'new')
    holder.settle()
    holder.now = HOUR_MS
    holder.settle()
    const { firstRow, snapshots } = finish(readCopy(holder.storage, 1)).log
    expect(firstRow).toBeGreaterThan(0)
    expect([...snapshots].map(([id, { view }]) => `${id} in ${view.number}`)).toEqual(['0 in 1', '1 in 2'])
  })

  it('keeps the dropped shards of a parked disk, although a compaction is due', () => {
    const holder = filled(3, 10)
    holder.write(0, 'key', 'new')
    const { content } = holder
    holder.disk.park(true)
    for (const id of [0, 1]) holder.drop(id)
    holder.now = HOUR_MS
    holder.settle()
    expect(holder.restart().content).toEqual(content)
    holder.disk.park(false)
    holder.settle()
    expect(Object.keys(holder.restart().content)).toEqual(['2 key'])
  })

  it('appends no step to the snapshot of a shard that was dropped while the disk was parked', () => {
    const holder = filled(1, 1000)
    holder.disk.park(true)
    holder.drop(0)
    holder.settle()
    holder.write(0, 'other', 'value')
    holder.settle()
    expect(holder.restart().content).toEqual({ '0 other': 'value' })
  })

  it('bounds the steps that wait for a disk that hangs', () => {
    const holder = filled(1, 10)
    holder.write(0, 'key', 'hangs')
    holder.disk.flush()
    for (let i = 0; i < 60; i++) holder.write(0, 'key', `${i}`.padEnd(1_000_000, '.'))
    holder.settle()
    const sizes = holder.storage.batches.map((batch) => batch.reduce((sum, [, row]) => sum + (row?.length ?? 0), 0))
    expect(Math.max(...sizes)).toBeLessThan(20_000_000)
    expect(holder.restart().content['0 key']?.slice(0, 3)).toBe('59.')
  })

  it('counts the TTL of each step from its own time', () => {
    const holder = filled(1, 10)
    holder.write(0, 'early', 'value', 60_000)
    holder.now = 20_000
    holder.write(0, 'late', 'value', 60_000)
    holder.now = 30_000
    holder.settle()
    const shard = holder.restart().table.get(0)
    expect(['early', 'late'].map((key) => shard?.get(key)?.expiresAt)).toEqual([60_000, 80_000])
  })

  it('is loaded in short steps', () => {
    expect(filled(1000, 1000).restart().longestStep).toBeLessThan(100)
  })

  it.for<[string, (keys: string[], rows: Uint8Array[]) => StorageWrite]>([
    ['lacks its first row', ([key = '']) => [key, undefined]],
    ['lacks a later row', ([, key = '']) => [key, undefined]],
    ["has a row in another's place", ([key = ''], [, row]) => [key, row]],
    ['has a changed byte', ([key = ''], [row]) => [key, row?.with(100, 0)]],
  ])('is damaged if it %s', ([, damage]) => {
    const holder = filled(100, 200)
    holder.write(0, 'key', 'new')
    holder.now = HOUR_MS
    holder.settle()
    const { storage } = holder
    const { rows } = storage
    expect(finish(readCopy(storage, 1)).log.firstRow).toBeGreaterThan(0)
    const keys = rows.map(([key]) => key)
    const records = rows.map(([, row]) => row)
    storage.write([damage(keys, records)], () => {})
    expect(() => finish(readCopy(storage, 1))).toThrow(DecodeError)
  })
})
