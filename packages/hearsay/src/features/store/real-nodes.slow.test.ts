import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { NodeWarning } from 'hearsay-common'
import { afterEach, describe, expect, it } from 'vitest'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import type { NodeOptions } from '../../index.ts'
import { createDataNode, type DataNode } from '../../../../../test/support/data-node.ts'

const open: DataNode[] = []
const [OLD_KEY, NEW_KEY] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString('base64')) as [string, string]

async function make(name: string, options: NodeOptions): Promise<DataNode> {
  const node = await createDataNode({ name, bind: '127.0.0.1:0', ...options })
  open.push(node)
  return node
}

afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()))
})

describe('stores over real sockets', () => {
  it('converge during a key rotation, including large values and batches', {
    timeout: 60_000,
  }, async () => {
    const a = await make('a', { key: [OLD_KEY, NEW_KEY] })
    const warnings: NodeWarning[] = []
    const first = await a.store('inventory')
    const value = 'x'.repeat(1000)
    await first.batch(Array.from({ length: 300 }, (_, i) => ({ key: `key-${i}`, value })))
    await first.set('large', new Uint8Array(300_000).fill(7))
    const b = await make('b', { key: [OLD_KEY, NEW_KEY], join: a.address })
    const c = await make('c', { key: [NEW_KEY, OLD_KEY], join: b.address })
    for (const node of [a, b, c]) node.on('warning', (warning) => warnings.push(warning))
    const second = await b.store('inventory')
    const third = await c.store('inventory')
    await Promise.all([second.ready(), third.ready()])
    expect([second.get('key-299')?.text, third.get('large')?.value.length]).toEqual([value, 300_000])
    await third.set('key-0', 'changed')
    await waitUntil(
      'all digests are equal',
      () => new Set([first, second, third].map(({ digest }) => digest)).size === 1,
    )
    expect([first.get('key-0')?.text, warnings]).toEqual(['changed', []])
  })

  it('reject a folder whose parent does not exist', async () => {
    const opening = (await make('a', {})).store('inventory', { durable: '/some/folder' })
    await expect(opening).rejects.toThrow('cannot create /some/folder: its parent directory does not exist')
  })

  it('survive a restart when durable', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-store-'))
    try {
      const before = await make('a', {})
      const store = await before.store('inventory', { durable: folder })
      await store.batch([
        { key: 'apples', value: '12' },
        { key: 'pears', value: undefined },
      ])
      const { digest } = store
      await before.close()
      const after = await (await make('a', {})).store('inventory', { durable: folder })
      expect([after.get('apples')?.text, after.digest]).toEqual(['12', digest])
    } finally {
      await Promise.all(open.splice(0).map((node) => node.close()))
      rmSync(folder, { recursive: true })
    }
  })
})
