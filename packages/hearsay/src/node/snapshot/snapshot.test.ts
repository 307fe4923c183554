import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'
import type { HearsayNode } from '../hearsay-node.ts'

let folder = ''
let path = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hearsay-snapshot-'))
  path = join(folder, 'b')
})
afterEach(() => rmSync(folder, { recursive: true }))

/** A cluster of two, of whom b keeps a snapshot; both have seen an event. */
async function pair(network: VirtualNetwork): Promise<readonly [HearsayNode, HearsayNode]> {
  const a = await network.createNode({ name: 'a' })
  const b = await network.createNode({ name: 'b', join: 'a', snapshot: path })
  await network.until(() => a.members().length === 2)
  a.sendEvent('seen', '')
  await network.advance(1000)
  return [a, b]
}

/** A node's next life, and the events that it gets. */
async function again(network: VirtualNetwork, rejoin = false): Promise<{ node: HearsayNode; heard: string[] }> {
  const heard: string[] = []
  const node = await network.createNode({ name: 'b', snapshot: path, rejoin })
  node.on('event', ({ name }) => heard.push(name))
  await network.advance(45_000)
  return { node, heard }
}

describe('a node with a snapshot', () => {
  it('finds its cluster after a crash, gets what it has missed, and nothing twice', async () => {
    const network = virtualNetwork()
    const [a, b] = await pair(network)
    await b.close()
    a.sendEvent('missed', '')
    await network.advance(1000)
    const { node, heard } = await again(network)
    expect([heard, node.member('a')?.status]).toEqual([['missed'], 'alive'])
    expect(a.member('b')).toMatchObject({ status: 'alive', address: node.address })
  })

  it('stays alone after a leave, unless it is told to go back', async () => {
    const network = virtualNetwork()
    const [, b] = await pair(network)
    await network.settle(b.leave())
    expect(readFileSync(path, 'utf8')).toMatch(/\nleave\n$/)
    const text = readFileSync(path)
    const alone = await again(network)
    await alone.node.close()
    writeFileSync(path, text)
    const back = await again(network, true)
    expect([alone.node.members().length, back.node.members().length]).toEqual([1, 2])
  })

  it('lives on, and warns, if the file cannot be written or is something else', async () => {
    const network = virtualNetwork()
    const warnings: string[] = []
    writeFileSync(path, 'precious\n')
    for (const snapshot of [path, join(folder, 'nowhere', 'b')]) {
      const node = await network.createNode({ name: snapshot, snapshot })
      node.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`))
      await network.advance(10)
    }
    expect(warnings).toEqual([
      expect.stringMatching(/^ERR_SNAPSHOT .* is not a snapshot/),
      expect.stringMatching(/^ERR_SNAPSHOT .*nowhere.*there is no such file or folder/),
    ])
    expect(readFileSync(path, 'utf8')).toBe('precious\n')
  })
})
