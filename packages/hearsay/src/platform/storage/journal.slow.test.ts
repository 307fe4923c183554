import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { randomInt, Rng } from 'hearsay-common'
import { open } from 'lmdb'
import { describe, expect, it, onTestFinished } from 'vitest'
import { written } from '../../../../../test/support/storage-contract.ts'
import type { StorageWrite } from '../../core/record-storage.ts'
import { LmdbStorage } from './lmdb-storage.ts'

const FILE = 'records.mdb'
const PAGE_BYTES = 4096

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-journal-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

function openStorage(folder: string): Promise<LmdbStorage> {
  return LmdbStorage.open(folder, { onFailure: (error) => expect.unreachable(error.message) })
}

/** Returns a folder with the file as a crash would leave it. No commit may be running. */
function crashed(folder: string): string {
  const copy = newFolder()
  copyFileSync(join(folder, FILE), join(copy, FILE))
  return copy
}

/** Returns the layout and the number of journal rows, as another program sees them. */
async function inspect(folder: string): Promise<{ layout: number | undefined; rows: number }> {
  const database = open<Buffer, Buffer>(join(crashed(folder), FILE), { encoding: 'binary', keyEncoding: 'binary' })
  const result = { layout: database.get(Buffer.of(0))?.[0], rows: database.getKeysCount({ start: Buffer.of(2) }) }
  await database.close()
  return result
}

function scattered(first: number, count: number, keys: number): StorageWrite[] {
  return Array.from({ length: count }, (_, i) => [
    `key ${((first + i) * 7919) % keys}`,
    new Uint8Array(100).fill(first),
  ])
}

const describeEntry = ([key, record]: readonly [string, Uint8Array]): string => `${key} ${record.length} ${record[0]}`
const contents = (storage: LmdbStorage): string[] => Array.from(storage.entries(''), describeEntry)

describe('the journal', () => {
  it('shows the latest write of each key through folds, crashes and restarts', async () => {
    const rng = new Rng(1)
    const random = (bound: number): number => randomInt(() => rng.next(), bound)
    const model = new Map<string, Uint8Array>()
    const rows = new Set<number>()
    let folder = newFolder()
    let storage = await openStorage(folder)
    for (let commit = 0; commit < 400; commit++) {
      const batch = Array.from({ length: random(3) === 0 ? 1 : random(60) }, (): StorageWrite => {
        const length = [0, 5000][random(30)] ?? random(300)
        return [`é${random(1500)}`, random(4) === 0 ? undefined : new Uint8Array(length).fill(commit)]
      })
      for (const [key, record] of batch) void (record ? model.set(key, record) : model.delete(key))
      await written(storage, batch)
      if (commit % 50 === 49) {
        const next = commit === 199 ? folder : crashed(folder)
        await storage.close()
        expect(await inspect(folder)).toEqual({ layout: 2, rows: 0 })
        storage = await openStorage((folder = next))
      }
      const expected = [...model].sort(([a], [b]) => (a < b ? -1 : 1)).map(describeEntry)
      expect(contents(storage).join()).toBe(expected.join())
      for (let i = 0, key = ''; i < 20; i++) expect(storage.get((key = `é${random(1500)}`))).toEqual(model.get(key))
      if (commit % 7 !== 0) continue
      const copy = await openStorage(crashed(folder))
      expect(contents(copy).join()).toBe(expected.join())
      await copy.close()
      rows.add((await inspect(folder)).rows)
    }
    await storage.close()
    expect(Math.max(...rows)).toBeGreaterThan(20)
    expect(Math.max(...rows)).toBeLessThan(150)
  })

  it('is not used for single or ascending writes, and is cleared with the records', async () => {
    const folder = newFolder()
    const storage = await openStorage(folder)
    for (let i = 0; i < 10; i++) await written(storage, scattered(i, 1, 1000))
    await written(
      storage,
      scattered(0, 100, 1000).sort(([a], [b]) => (a < b ? -1 : 1)),
    )
    expect(await inspect(folder)).toEqual({ layout: 2, rows: 0 })
    await written(storage, scattered(0, 100, 1000))
    expect(await inspect(folder)).toMatchObject({ layout: 3 })
    await storage.clear()
    expect([contents(storage), await inspect(folder)]).toEqual([[], { layout: 2, rows: 0 }])
    await storage.close()
  })

  it('changes less than a third of a page for each scattered write', async () => {
    const folder = newFolder()
    const storage = await openStorage(folder)
    await written(storage, scattered(0, 20_000, 20_000))
    let before = readFileSync(join(folder, FILE))
    let pages = 0
    for (let first = 0; first < 15_000; first += 100) {
      await written(storage, scattered(first + 1, 100, 20_000))
      const after = readFileSync(join(folder, FILE))
      for (let at = 0; at < after.length; at += PAGE_BYTES)
        pages += Number(!after.subarray(at, at + PAGE_BYTES).equals(before.subarray(at, at + PAGE_BYTES)))
      before = after
    }
    await storage.close()
    expect(pages / 15_000).toBeLessThan(1 / 3)
  })

  it('is read from a recorded file of layout 3, which stays unchanged, and is refused if damaged', async () => {
    const recorded = gunzipSync(readFileSync(new URL('testdata/layout-3.mdb.gz', import.meta.url)))
    const folder = newFolder()
    writeFileSync(join(folder, FILE), recorded)
    const storage = await openStorage(folder)
    const found = Array.from(storage.entries(''), ([key, record]) => `${key}=${Buffer.from(record).toString()}`)
    await storage.close()
    expect(found).toEqual(['a=in the tree', 'b=replaced', 'd=', 'e=added', '😀=added'])
    expect(readFileSync(join(folder, FILE)).equals(recorded)).toBe(true)
    recorded.write('R', recorded.indexOf('replaced'))
    mkdirSync(join(folder, 'damaged'))
    writeFileSync(join(folder, 'damaged', FILE), recorded)
    await expect(openStorage(join(folder, 'damaged'))).rejects.toThrow(/is damaged \(row 0 of its journal is invalid/)
  })
})
