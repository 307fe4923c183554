import { mkdtempSync, readdirSync, rmSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createDataNode } from '../../support/data-node.ts'
import { KINDS } from './site.ts'

it.for(['store', 'yjs'] as const)('a closed %s on a real disk is found, damaged and removed', async (kind) => {
  const root = mkdtempSync(join(tmpdir(), 'hearsay-closed-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const options = { bind: '127.0.0.1:0', key: new Uint8Array(32).fill(1) }
  await using a = await createDataNode({ ...options, name: 'a', dataDir: root })
  await using b = await createDataNode({ ...options, name: 'b', join: a.address })
  const read = async (): Promise<string[]> => {
    const words = await KINDS[kind](b, 'page')
    try {
      await words.ready()
      return words.read()
    } finally {
      await words.close()
    }
  }
  const own = await KINDS[kind](a, 'page')
  await own.add('one')
  await own.close()
  expect(await read()).toEqual(['one'])

  const parent = join(root, kind === 'store' ? 'stores' : 'crdts')
  const files = readdirSync(parent, { recursive: true, encoding: 'utf8' })
  truncateSync(join(parent, files.find((file) => file.endsWith('records.mdb')) as string), 5000)
  await expect(read()).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE', message: expect.stringContaining('on a') })

  rmSync(join(parent, files[0] as string), { recursive: true })
  expect(await read()).toEqual([])
  expect(readdirSync(parent)).toEqual([])
})
