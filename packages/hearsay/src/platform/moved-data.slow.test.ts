import { chmodSync, cpSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import type { HearsayNode } from '../assembly/plan-node.ts'
import { shardedMap, store } from '../plugins.ts'
import { createNode } from './create-node.ts'

const open: { close(): Promise<unknown> }[] = []
let root = ''
const at = (path: string): string => join(root, path)
const move = (from: string, to: string): void => renameSync(at(from), at(to))

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'hearsay-moved-'))
  mkdirSync(at('app'))
})
afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()))
  rmSync(root, { recursive: true })
})

async function start(dataDir = 'app/data') {
  const node = await createNode({ dataDir: at(dataDir), plugins: [shardedMap(), store()] })
  open.push(node)
  node.on('warning', () => {})
  const map = node.shardedMap<string>('m')
  await map.set('before', 'kept')
  return { node, map }
}

function cannotWrite(node: Pick<HearsayNode, 'findings'>): boolean {
  return node.findings().some(({ message }) => /"m".* cannot be written.*removed or replaced/.test(message))
}

async function valueAfterRestart(dataDir?: string): Promise<unknown> {
  await open.pop()?.close()
  return (await start(dataDir)).map.get('after')
}

describe('a node whose data directory changes while it runs', () => {
  it.for<[string, () => void]>([
    ['is removed', () => rmSync(at('app/data'), { recursive: true })],
    ['is replaced by an empty one', () => (move('app/data', 'old'), mkdirSync(at('app/data')))],
    ['is replaced by a copy', () => (move('app/data', 'old'), cpSync(at('old'), at('app/data'), { recursive: true }))],
    ['is left behind in a replaced parent', () => (move('app', 'old'), mkdirSync(at('app')))],
  ])('acknowledges no write to a map if the directory %s', async ([, change]) => {
    const { node, map } = await start()
    let isAcknowledged = false
    change()
    map.set('first', 'lost').then(
      () => (isAcknowledged = true),
      () => {},
    )
    await waitUntil('the first write has an outcome', () => isAcknowledged || cannotWrite(node))
    await expect(map.set('second', 'lost')).rejects.toMatchObject({ code: 'ERR_FILE' })
    expect([isAcknowledged, await map.get('before')]).toEqual([false, 'kept'])
  })

  it('acknowledges no write to a store if the directory is removed', async () => {
    const { node } = await start()
    const settings = await node.store('settings')
    await settings.set('before', 'kept')
    rmSync(at('app/data'), { recursive: true })
    await expect(settings.set('after', 'lost')).rejects.toMatchObject({ code: 'ERR_FILE' })
  })

  it('writes again once the directory is back', async () => {
    const { node, map } = await start()
    move('app', 'old')
    mkdirSync(at('app'))
    const written = map.set('after', 'kept', { timeoutMs: 60_000 })
    await waitUntil('the node reports the directory', () => cannotWrite(node))
    move('old/data', 'app/data')
    await written
    expect(await valueAfterRestart()).toBe('kept')
  })

  it('keeps writing if a parent is renamed', async () => {
    const { map } = await start()
    move('app', 'renamed')
    await map.set('after', 'kept')
    expect(await valueAfterRestart('renamed/data')).toBe('kept')
  })

  it('keeps writing if a symbolic link to a parent is swapped', async () => {
    symlinkSync(at('app'), at('current'))
    const { map } = await start('current/data')
    mkdirSync(at('next'))
    symlinkSync(at('next'), at('link'))
    move('link', 'current')
    await map.set('after', 'kept')
    expect(await valueAfterRestart()).toBe('kept')
  })

  it('opens nothing in a replacement that other users can write to', async () => {
    const { node } = await start()
    move('app/data', 'old')
    cpSync(at('old'), at('app/data'), { recursive: true })
    chmodSync(at('app/data'), 0o777)
    await expect(node.store('settings')).rejects.toMatchObject({ message: expect.stringContaining('other users') })
    expect(readdirSync(at('app/data'))).not.toContain('stores')
  })

  it('starts below a folder that all users can write to, and survives a chmod', async () => {
    chmodSync(at('app'), 0o777)
    const { node } = await start()
    chmodSync(at('app/data'), 0o775)
    await expect(node.store('settings')).resolves.toMatchObject({ name: 'settings' })
  })
})
