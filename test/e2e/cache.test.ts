import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { CachePluginStats } from '../../packages/hearsay/src/features/cache/api.ts'
import { TestProcess } from '../support/child-process.ts'
import { builtScript } from '../support/project.ts'
import { waitUntil } from '../support/wait-until.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-cache-'))
const processes: TestProcess[] = []
const printed = (index: number): string[] => processes[index]?.output.trim().split(' ') ?? []

async function call(index: number, path: string, init: RequestInit = {}): Promise<string> {
  return (await fetch(`${printed(index)[0]}${path}`, { ...init, headers: { connection: 'close' } })).text()
}

async function statsOf(index: number): Promise<CachePluginStats['caches']> {
  return (JSON.parse(await call(index, '/status')) as CachePluginStats).caches
}

describe('the cache example in two processes', () => {
  beforeAll(async () => {
    for (const index of [0, 1]) {
      const args = [builtScript('examples/cache-invalidation/server.js'), folder, ...printed(0).slice(1)]
      processes.push(new TestProcess(process.execPath, args))
      await waitUntil('the server listens', () => printed(index).length === 2, { seen: () => printed(index) })
    }
    await waitUntil('the second server is confirmed', async () => (await statsOf(1))[0]?.isConfirmed === true)
  })

  afterAll(async () => {
    await Promise.all(processes.map((child) => child.kill()))
    rmSync(folder, { recursive: true })
  })

  it('does not cache a row that is written while it is loading', async () => {
    writeFileSync(join(folder, 'products-1'), 'old')
    const slow = call(1, '/products/1')
    await waitUntil('the load has started', async () => (await statsOf(1))[0]?.loads === 1)
    await call(0, '/products/1', { method: 'PUT', body: 'new' })
    await slow
    await waitUntil('the invalidation has arrived', async () => (await statsOf(1))[0]?.invalidations === 1)
    expect(await call(1, '/products/1')).toBe('new')
  })

  it('clears exactly one cache', async () => {
    for (const table of ['products', 'users']) {
      writeFileSync(join(folder, `${table}-2`), 'cached')
      await call(1, `/${table}/2`)
      writeFileSync(join(folder, `${table}-2`), 'changed')
    }
    await call(0, '/products/', { method: 'DELETE' })
    await waitUntil('products are cleared', async () => (await call(1, '/products/2')) === 'changed')
    expect(await call(1, '/users/2')).toBe('cached')
  })

  it('reloads a row for a request that was waiting during a SIGSTOP', async () => {
    await call(1, '/users/2')
    for (const child of processes) child.signal('SIGSTOP')
    writeFileSync(join(folder, 'users-2'), 'written during the pause') // as if its invalidation were lost
    await sleep(5000)
    const response = call(1, '/users/2')
    await sleep(100)
    processes[1]?.signal('SIGCONT')
    expect(await response).toBe('written during the pause')
  })
})
