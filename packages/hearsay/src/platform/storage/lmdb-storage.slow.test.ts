import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { open, type RootDatabase } from 'lmdb'
import { describe, expect, it } from 'vitest'
import type { DamageOutcomes, DamagePlan } from '../../../../../test/features/store/durability/damaged-file-process.ts'
import { runInChild } from '../../../../../test/support/run-in-child.ts'
import { TestProcess } from '../../../../../test/support/child-process.ts'
import { describeStorage, keysOf, written } from '../../../../../test/support/storage-contract.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { LmdbStorage } from './lmdb-storage.ts'

const BYTES = Uint8Array.of(1, 2, 3)

const onFailure = (error: Error): never => {
  throw error
}

async function withFolder(test: (folder: string) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'hearsay-store-'))
  try {
    await test(folder)
  } finally {
    await rm(folder, { recursive: true })
  }
}

describeStorage('LMDB', (test) =>
  withFolder(async (folder) => {
    const storage = await LmdbStorage.open(folder, { onFailure })
    try {
      await test(storage)
    } finally {
      await storage.close()
    }
  }),
)

/** Starts a process that opens the file, prints whether it could read, and keeps running. */
function otherProgram(folder: string, maxReaders: number): TestProcess {
  const options = { encoding: 'binary', keyEncoding: 'binary', noSubdir: true, maxReaders }
  const script = `
    const db = require('lmdb').open(${JSON.stringify(join(folder, 'records.mdb'))}, ${JSON.stringify(options)})
    try { db.get(Buffer.of(0)); console.log('reads') } catch (error) { console.log(error.message) }
    setInterval(() => {}, 1000)`
  return new TestProcess(process.execPath, ['-e', script])
}

/** Expects that opening fails, and that the folder has the same files afterward, none of them written, and its lock. */
async function expectRefusal(folder: string, code: string, message: RegExp): Promise<void> {
  const describeFile = async (name: string): Promise<unknown[]> => {
    const path = join(folder, name)
    return [name, (await stat(path)).mtimeMs, await readFile(path, 'base64')]
  }
  const snapshot = async (): Promise<unknown[][]> => Promise.all((await readdir(folder)).map(describeFile))
  const before = await snapshot()
  await expect(LmdbStorage.open(folder, { onFailure })).rejects.toMatchObject({
    code,
    message: expect.stringMatching(message),
  })
  expect(await snapshot()).toEqual([['lock', expect.any(Number), ''], ...before.filter(([name]) => name !== 'lock')])
}

describe('LmdbStorage', () => {
  it('acknowledges an empty batch with the running commit, without waiting for later writes', () =>
    withFolder(async (folder) => {
      const storage = await LmdbStorage.open(folder, { onFailure })
      const order: string[] = []
      storage.write([['a', BYTES]], () => {
        order.push('earlier')
        queueMicrotask(() => order.push('end of the commit'))
      })
      await new Promise((resolve) => setImmediate(resolve)) // the commit has started
      storage.write([], () => order.push('empty'))
      storage.write([['b', BYTES]], () => order.push('later'))
      storage.write([], () => order.push('last'))
      await storage.close()
      expect(order).toEqual(['earlier', 'empty', 'end of the commit', 'later', 'last'])
    }))

  it('keeps records across close and reopen', () =>
    withFolder(async (folder) => {
      const first = await LmdbStorage.open(join(folder, 'new'), { onFailure })
      const order: string[] = []
      first.write(
        [
          ['', BYTES],
          ['😀', BYTES],
        ],
        () => order.push(`durable: ${first.get('')?.length} bytes`),
      )
      await first.close().then(() => order.push('closed'))
      expect(order).toEqual(['durable: 3 bytes', 'closed'])
      const second = await LmdbStorage.open(join(folder, 'new'), { onFailure })
      expect(keysOf(second)).toEqual(['', '😀'])
      expect(second.get('😀')).toEqual(BYTES)
      await second.close()
      expect(await readdir(join(folder, 'new'))).toEqual(['lock', 'records.mdb', 'records.mdb-lock'])
    }))

  it('throws ERR_CLOSED after close', () =>
    withFolder(async (folder) => {
      const storage = await LmdbStorage.open(folder, { onFailure })
      await storage.close()
      await storage.close()
      const closed = expect.objectContaining({ code: 'ERR_CLOSED' })
      expect(() => storage.get('a')).toThrow(closed)
      expect(() => keysOf(storage)).toThrow(closed)
      expect(() => storage.write([['a', BYTES]], () => undefined)).toThrow(closed)
    }))

  it('locks the folder until its holder exits', () =>
    withFolder(async (folder) => {
      const storage = await LmdbStorage.open(folder, { onFailure })
      await written(storage, [['a', BYTES]])
      const busy = expect.objectContaining({ code: 'ERR_BUSY', message: expect.stringContaining('in use') })
      await expect(LmdbStorage.open(folder, { onFailure })).rejects.toEqual(busy)
      const blocked = otherProgram(folder, 1)
      await waitUntil('the other program has tried', () => blocked.output !== '', { seen: () => blocked.output })
      expect(blocked.output).toContain('MDB_READERS_FULL')
      await blocked.kill()
      expect(storage.get('a')).toEqual(BYTES)
      await storage.close()
      for (const maxReaders of [1, 126]) {
        await rm(join(folder, 'records.mdb-lock'))
        const holder = otherProgram(folder, maxReaders)
        await waitUntil('the other program reads', () => holder.output === 'reads\n', { seen: () => holder.output })
        await expect(LmdbStorage.open(folder, { onFailure })).rejects.toEqual(busy)
        await holder.kill()
        const next = await LmdbStorage.open(folder, { onFailure })
        expect(next.get('a')).toEqual(BYTES)
        await next.close()
      }
    }))

  const foreign = (database: RootDatabase): unknown => database.put(Buffer.from('key'), BYTES)
  const layout = (version: number) => (database: RootDatabase) => database.put(Buffer.of(0), Buffer.of(version))
  const named = (database: RootDatabase): unknown => database.openDB('named', {}).put('key', BYTES)
  it.each([
    [
      'a newer layout',
      [layout(4)],
      'ERR_UNSUPPORTED',
      /newer .*layout 4, supported layouts 2 and 3\): upgrade hearsay/,
    ],
    ['a newer layout with another structure', [layout(4), named], 'ERR_UNSUPPORTED', /newer version/],
    [
      'an older layout',
      [layout(1), foreign],
      'ERR_UNSUPPORTED',
      /older .*layout 1, supported layouts 2 and 3\): export/,
    ],
    ['a foreign database', [foreign], 'ERR_FILE', /not a hearsay store/],
    ['an empty database', [], 'ERR_FILE', /not a hearsay store/],
    ['a foreign file with named databases', [named], 'ERR_CORRUPT', /not a hearsay store/],
  ])('rejects %s and leaves the folder untouched', (_name, steps, code, message) =>
    withFolder(async (folder) => {
      const database = open(join(folder, 'records.mdb'), {
        encoding: 'binary',
        keyEncoding: 'binary',
        overlappingSync: false,
      })
      for (const step of steps) await step(database)
      await database.close()
      await rm(join(folder, 'records.mdb-lock'))
      await expectRefusal(folder, code, message)
    }),
  )

  it('rejects a damaged file or one of another type, and leaves the folder untouched', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'records.mdb')
      const storage = await LmdbStorage.open(folder, { onFailure })
      await written(
        storage,
        Array.from({ length: 1000 }, (_, i) => [`key ${i}`, new Uint8Array(100)]),
      )
      await storage.close()
      await rm(`${path}-lock`)
      const whole = await readFile(path)
      const misordered = Buffer.from(whole)
      misordered.write('key 999', whole.indexOf('key 500'))
      const malformed = Buffer.from(whole)
      malformed[whole.indexOf('key 999') + 6] = 0xc0
      for (const [contents, message] of [
        [malformed, /is damaged \(page \d+ is invalid\)/],
        [misordered, /is damaged \(page \d+ is invalid\): restore it/],
        [whole.subarray(0, whole.length / 2), /is damaged \(it is truncated\)/],
        ['SQLite format 3'.repeat(1000), /not a hearsay store/],
        ['', /not a hearsay store/],
      ] as const) {
        await writeFile(path, contents)
        await expectRefusal(folder, 'ERR_CORRUPT', message)
      }
    }))

  it('uses a folder that holds other files, and ignores them', () =>
    withFolder(async (folder) => {
      await writeFile(join(folder, 'data.mdb'), 'other')
      const storage = await LmdbStorage.open(folder, { onFailure })
      await written(storage, [['a', BYTES]])
      await storage.close()
      expect(await readFile(join(folder, 'data.mdb'), 'utf8')).toBe('other')
    }))

  it('reopens a file that has several levels, large values and free pages', () =>
    withFolder(async (folder) => {
      const keys = Array.from({ length: 3000 }, (_, i) => `${(i * 7919) % 3000}`.padStart(290, 'k') + 'é世😀')
      for (let round = 0; round < 4; round++) {
        const storage = await LmdbStorage.open(folder, { onFailure })
        expect(keysOf(storage).length).toBe(round === 0 ? 0 : 2000)
        const recordOf = (i: number) => (i % 3 === 0 ? undefined : new Uint8Array(i % 50 === 1 ? 9000 : 300))
        await written(
          storage,
          keys.map((key, i) => [key, recordOf(i + round)]),
        )
        await storage.close()
      }
    }))

  it('refuses a batch with a key that is too long, and applies none of it', () =>
    withFolder(async (folder) => {
      const storage = await LmdbStorage.open(folder, { onFailure })
      const long = '世'.repeat(5000)
      await expect(
        written(storage, [
          ['a', BYTES],
          [long, BYTES],
        ]),
      ).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
      expect([storage.get(long), keysOf(storage)]).toEqual([undefined, []])
      await storage.close()
    }))

  // regression: damaged-file-kills-process
  it('reports a truncated or damaged file with ERR_CORRUPT, and never crashes', { timeout: 120_000 }, () =>
    withFolder(async (folder) => {
      const plan: DamagePlan = { folder, flips: 100 }
      const script = 'test/features/store/durability/damaged-file-process.js'
      const { flipped, ...pages } = await runInChild<DamageOutcomes>(script, plan, { progress: () => {} })
      // The file is still intact if the damaged page is free, or holds only a value, which has its own checksum.
      for (const outcomes of Object.values(pages)) {
        expect(Object.keys(outcomes).filter((outcome) => outcome !== 'intact')).toEqual(['ERR_CORRUPT'])
      }
      expect(flipped['ERR_CORRUPT']).toBeGreaterThan(0)
    }),
  )

  it('reports a lock file that is not a regular file', () =>
    withFolder(async (folder) => {
      await mkdir(join(folder, 'records.mdb-lock'))
      await expect(LmdbStorage.open(folder, { onFailure })).rejects.toMatchObject({ code: 'ERR_FILE' })
    }))

  it('reports an invalid path with an error code', () =>
    withFolder(async (folder) => {
      const expectCode = (path: string, code: string): Promise<void> =>
        expect(LmdbStorage.open(path, { onFailure })).rejects.toMatchObject({ code })
      await expectCode(join(folder, 'not', 'there'), 'ERR_NO_SUCH_FILE')
      await expectCode(process.execPath, 'ERR_FILE')
    }))
})
