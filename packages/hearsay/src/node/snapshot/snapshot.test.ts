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

/** Starts two nodes that have both seen one event. Node b keeps a snapshot. */
async function pair(network: VirtualNetwork): Promise<readonly [HearsayNode, HearsayNode]> {
  const a = await network.createNode({ name: 'a' })
  const b = await network.createNode({ name: 'b', join: 'a', snapshot: path })
  await network.until(() => a.members().length === 2)
  a.sendEvent('seen', '')
  await network.advance(1000)
  return [a, b]
}

/** Restarts node b and records the events it receives. */
async function restart(network: VirtualNetwork, rejoin = false): Promise<{ node: HearsayNode; events: string[] }> {
  const events: string[] = []
  const node = await network.createNode({ name: 'b', snapshot: path, rejoin })
  node.on('event', ({ name }) => events.push(name))
  await network.advance(45_000)
  return { node, events }
}

describe('a node with a snapshot', () => {
  it('rejoins after a crash and receives missed events without duplicates', async () => {
    const network = virtualNetwork()
    const [a, b] = await pair(network)
    await b.close()
    a.sendEvent('missed', '')
    await network.advance(1000)
    const { node, events } = await restart(network)
    expect([events, node.member('a')?.status]).toEqual([['missed'], 'alive'])
    expect(a.member('b')).toMatchObject({ status: 'alive', address: node.address })
  })

  it('stays alone after a leave unless rejoin is set', async () => {
    const network = virtualNetwork()
    const [, b] = await pair(network)
    await network.settle(b.leave())
    expect(readFileSync(path, 'utf8')).toMatch(/\nleave\n$/)
    const text = readFileSync(path)
    const alone = await restart(network)
    await alone.node.close()
    writeFileSync(path, text)
    const back = await restart(network, true)
    expect([alone.node.members().length, back.node.members().length]).toEqual([1, 2])
  })

  it('warns and keeps running if the file is unwritable or not a snapshot', async () => {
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
      expect.stringMatching(/^ERR_SNAPSHOT .*nowhere.*no such file or directory/),
    ])
    expect(readFileSync(path, 'utf8')).toBe('precious\n')
  })
})
