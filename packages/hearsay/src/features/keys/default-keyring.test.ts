import { describe, expect, it } from 'vitest'
import { MemoryDisk, virtualNetwork } from '../../testing/index.ts'
import { fingerprint } from '../../transport/keyring.ts'

const key = (n: number): Uint8Array => new Uint8Array(32).fill(n)
const NUMBERS = new Map([1, 2, 3, 9].map((n) => [fingerprint(key(n)), n]))

/** Starts workers on one data directory. */
function createHost() {
  const net = virtualNetwork()
  const disk = new MemoryDisk()
  let count = 0
  const start = (...configured: number[]) =>
    net.createNode({ name: `worker-${count++}`, disk, dataDir: '/data', key: configured.map(key) })
  type Worker = Awaited<ReturnType<typeof start>>
  const ring = ({ keys }: Worker) => keys.ring.map((each) => NUMBERS.get(each))
  const rotate = async ({ keys }: Worker, n: number): Promise<void> => {
    const run = async (): Promise<void> => {
      for await (const _ of keys.rotate({ key: key(n) }));
    }
    await net.advance(3000)
    await net.settle(run())
  }
  return { net, start, ring, rotate }
}

describe('a data directory', () => {
  it('keeps a rotated key for a new worker, and through a crash of all workers', async () => {
    const { net, start, ring, rotate } = createHost()
    const first = await start(1)
    const workers = [first, await start(1), await start(1)]
    await rotate(first, 2)
    const added = await start(1)
    expect(ring(added)).toEqual([2])
    await net.settle(added.ready())
    await rotate(added, 3)
    for (const worker of [...workers, added]) net.crash(worker)
    expect([ring(await start(1)), ring(await start(2)), ring(await start(3))]).toEqual([[3], [3], [3]])
  })

  it('keeps the latest key if workers with the old and the new configuration run together', async () => {
    const { net, start, ring, rotate } = createHost()
    const old = await start(1)
    await rotate(old, 2)
    const updated = await start(2)
    await net.settle(updated.ready())
    await net.settle(old.leave())
    await rotate(updated, 3)
    expect(ring(updated)).toEqual([3, 2]) // key 2 waits for the worker that has left
    expect(ring(await start(1))).toEqual([3, 2])
  })

  it('follows a rotation by configuration, after one at runtime', async () => {
    const { net, start, ring, rotate } = createHost()
    let worker = await start(1)
    await rotate(worker, 2)
    for (const configured of [[2, 3], [3, 2], [3]]) {
      await net.settle(worker.close())
      worker = await start(...configured)
      await net.advance(1000)
      expect(ring(worker)).toEqual(configured)
    }
  })

  it('gives way to a key that is new to it, and keeps the saved keys for a return', async () => {
    const { net, start, ring, rotate } = createHost()
    const worker = await start(1)
    await rotate(worker, 2)
    await net.settle(worker.close())
    await expect(start(9)).rejects.toMatchObject({ code: 'ERR_FOREIGN_CLUSTER' })
    const returned = await start(1)
    expect(ring(returned)).toEqual([2])
    await net.settle(returned.close())
    await net.disk(returned).mount().files.remove('/data/cluster') // as the error advises
    expect(ring(await start(9))).toEqual([9])
  })

  it('holds no copy of a configured key that has never changed', async () => {
    const { net, start } = createHost()
    const worker = await start(1)
    await net.advance(3000)
    await net.settle(worker.leave())
    const names = net.disk(worker).mount().files.listSync('/data')
    expect(names).toContain('cluster')
    expect(names.filter((name) => name.startsWith('.keyring'))).toEqual([])
  })
})
