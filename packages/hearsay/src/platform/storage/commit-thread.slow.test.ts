import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { TestProcess } from '../../../../../test/support/child-process.ts'
import { builtScript } from '../../../../../test/support/project.ts'
import { keysOf } from '../../../../../test/support/storage-contract.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { LmdbStorage } from './lmdb-storage.ts'

/** Runs a scenario until its process ends by itself, and returns the number of keys that it has stored. */
async function keysAfter(scenario: string, output: string | RegExp = /^done\n$/): Promise<number> {
  const folder = await mkdtemp(join(tmpdir(), 'hearsay-store-'))
  const script = builtScript('test/features/store/durability/commit-thread-process.js')
  const child = new TestProcess(process.execPath, [script, scenario, folder], { UV_THREADPOOL_SIZE: '4' })
  try {
    await waitUntil('the process has exited', () => child.child.exitCode !== null, { seen: () => child.output })
    await child.closed
    expect(child.output).toMatch(output)
    const storage = await LmdbStorage.open(join(folder, 'a'), { onFailure() {} })
    const { length } = keysOf(storage)
    await storage.close()
    return length
  } finally {
    await child.kill()
    await rm(folder, { recursive: true })
  }
}

describe('the commit thread', () => {
  // regression: password-hashing-stalls-sessions-on-every-server
  it("acknowledges a write while all threads of libuv's pool are blocked", async () => {
    expect(await keysAfter('busy pool')).toBe(1)
  })

  it('lets the process exit during a transaction', async () => {
    expect([0, 200_000]).toContain(await keysAfter('exit'))
  })

  it('continues if the application emits the exit event without exiting', async () => {
    expect(await keysAfter('false exit')).toBe(1)
  })

  it('serves the first storage if it was started in advance', async () => {
    expect(await keysAfter('early')).toBe(1)
  })

  it('does not keep the process alive if it was started in advance, and stays unused', async () => {
    expect(await keysAfter('unused')).toBe(0)
  })

  it('is not needed by a storage in a worker thread, which warns', async () => {
    expect(await keysAfter('worker', /cannot use its commit thread: the node itself runs in a worker thread/)).toBe(1)
  })
})
