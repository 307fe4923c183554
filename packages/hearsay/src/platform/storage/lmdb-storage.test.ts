import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { open } from 'lmdb'
import { describe, expect, it } from 'vitest'
import type { DamageOutcomes, DamagePlan } from '../../../../../test/durability/damaged-file-process.ts'
import { runInChild } from '../../../../../test/support/run-in-child.ts'
import { TestProcess } from '../../../../../test/support/child-process.ts'
import { describeStorage, written } from '../../../../../test/support/storage-contract.ts'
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

describe('LmdbStorage', () => {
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
      expect([...second.entries('')].map(([key]) => key)).toEqual(['', '😀'])
      expect(second.get('😀')).toEqual(BYTES)
      await second.close()
      expect(await readdir(join(folder, 'new'))).toEqual(['records.mdb', 'records.mdb-lock'])
    }))

  it('throws ERR_CLOSED after close', () =>
    withFolder(async (folder) => {
      const storage = await LmdbStorage.open(folder, { onFailure })
      await storage.close()
      await storage.close()
      const closed = expect.objectContaining({ code: 'ERR_CLOSED' })
      expect(() => storage.get('a')).toThrow(closed)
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

  it('rejects a file from a newer version and a foreign database', () =>
    withFolder(async (folder) => {
      await LmdbStorage.open(folder, { onFailure }).then((storage) => storage.close())
      for (const [layout, code, text] of [
        [Buffer.of(2), 'ERR_UNSUPPORTED', 'file layout 2, supported layout 1): upgrade hearsay'],
        [undefined, 'ERR_FILE', 'not a hearsay store'],
      ] as const) {
        const database = open<Buffer, Buffer>(join(folder, 'records.mdb'), {
          encoding: 'binary',
          keyEncoding: 'binary',
        })
        if (layout === undefined) await database.remove(Buffer.of(0))
        else await database.put(Buffer.of(0), layout)
        await database.close()
        const rejection = expect.objectContaining({ code, message: expect.stringContaining(text) })
        await expect(LmdbStorage.open(folder, { onFailure })).rejects.toEqual(rejection)
      }
    }))

  // regression: damaged-file-kills-process
  it('reports a truncated or damaged file with ERR_CORRUPT, and never crashes', { timeout: 120_000 }, () =>
    withFolder(async (folder) => {
      const plan: DamagePlan = { folder, flips: 100 }
      const script = 'test/durability/damaged-file-process.js'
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
