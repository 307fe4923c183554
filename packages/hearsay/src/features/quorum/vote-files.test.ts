import { expect, it } from 'vitest'
import { shardedMap } from '../../plugins.ts'
import { MemoryDisk, virtualNetwork } from '../../testing/index.ts'

const FILE = '/data/votes/0'

/** Starts the only voter, and writes one key. */
async function start() {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const disk = new MemoryDisk()
  const add = () => net.createNode({ dataDir: '/data', disk })
  const node = await add()
  await net.settle(node.shardedMap('m').set('a', 1))
  await net.advance(2000)
  return { net, disk, node, add }
}

it.each([0, 1, 2, 3])('serves every key after a write to region %i of its votes was torn', async (region) => {
  const { net, disk, node, add } = await start()
  net.cutPower(node)
  const bytes = (disk.readFile(FILE) as Uint8Array).slice()
  const at = (region * bytes.length) / 4
  disk.writeFile(FILE, bytes.fill(0xff, at + 30, at + 60))
  expect(await net.settle((await add()).shardedMap('m').get('a'))).toBe(1)
})

it('gives the spare file to a worker that finds no room for its own', async () => {
  const { net, disk, add } = await start()
  expect(disk.list()).toContain('/data/votes/spare')
  disk.fill(8000)
  const next = await add()
  next.shardedMap('m')
  await net.advance(5000)
  expect(disk.list().filter((path) => path.includes('/votes/'))).toEqual([FILE, '/data/votes/1'])
  expect(next.quorum.status().hasQuorum).toBe(true)
})
