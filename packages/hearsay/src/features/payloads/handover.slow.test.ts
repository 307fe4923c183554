import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { LeaveResult } from '../../index.ts'
import type { MemoryDisk } from '../../testing/index.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'

type Three = [DataNode, DataNode, DataNode]
const SLOW = { bandwidth: { bytesPerSecond: 200_000 } }
const BYTES = new Uint8Array(600_000).fill(7)

async function cluster(net: DataNetwork): Promise<Three> {
  return (await net.createCluster(3, (i) => ({ name: 'abc'[i] as string }))) as Three
}

function accept(node: DataNode): DataNode {
  node.acceptPayloads(({ id, size }) => node.fetch(id, `/${id}`, { maxBytes: size }))
  return node
}

function reasons({ unconfirmed }: LeaveResult): string[] {
  return unconfirmed.map(({ reason }) => reason)
}

describe('leave() with payloads', () => {
  it('reports exactly the payloads that no other member holds', async () => {
    const net = dataNetwork()
    const [a, b] = await cluster(net)
    net.disk(a).writeFile('/file', 'on disk')
    const [file, bytes, copied] = await net.settle(
      Promise.all([a.share('/file'), a.share(BYTES), a.share(Uint8Array.of(1))]),
    )
    await net.settle(b.fetch(copied.id, '/copy'))
    const leaving = a.leave()
    await net.advance(1)
    await expect(a.share(BYTES)).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    const { unconfirmed } = await net.settle(leaving)
    expect(new Map(unconfirmed.map(({ name, kind, reason, isOnDisk }) => [name, [kind, reason, isOnDisk]]))).toEqual(
      new Map([
        [file.id, ['payload', 'no-peer', true]],
        [bytes.id, ['payload', 'no-peer', false]],
      ]),
    )
  })

  it('serves all fetches of a payload that a short job has announced', async () => {
    const net = dataNetwork({ latency: 20, ...SLOW })
    const nodes = await cluster(net)
    const fetches: Promise<{ size: number }>[] = []
    for (const node of nodes) node.topic('models').on('message', ({ text }) => fetches.push(node.fetch(text, '/model')))
    const job = await net.createNode({ join: 'a' })
    await job.topic('models').publish((await net.settle(job.share(BYTES))).id)
    expect(reasons(await net.settle(job.leave({ timeoutMs: 30_000 })))).toEqual([])
    expect((await net.settle(Promise.all(fetches))).map(({ size }) => size)).toEqual([600_000, 600_000, 600_000])
  })

  it('keeps payloads while all nodes are replaced twice', async () => {
    const net = dataNetwork({ latency: 5 })
    const nodes = (await cluster(net)).map(accept)
    const shared = await net.settle(Promise.all(nodes.map((node, i) => node.share(BYTES.subarray(0, i * 70_000)))))
    for (let i = 0; i < 6; i++) {
      expect(reasons(await net.settle((nodes.shift() as DataNode).leave()))).toEqual([])
      nodes.push(accept(await net.createNode({ join: (nodes[0] as DataNode).address })))
    }
    const fetched = await net.settle(Promise.all(shared.map(({ id }, i) => (nodes[2] as DataNode).fetch(id, `/${i}`))))
    expect(fetched.map(({ size }) => size)).toEqual([0, 70_000, 140_000])
  })

  it('does not count a member that is leaving too', async () => {
    const net = dataNetwork({ latency: 5 })
    const [a, b] = await cluster(net)
    await net.settle(Promise.all([a, b].map((node) => accept(node).share(BYTES))))
    const results = await net.settle(Promise.all([a.leave(), b.leave()]))
    expect(results.map(reasons)).toEqual([['no-peer'], ['no-peer']])
  })

  describe.each<[string, (disk: MemoryDisk) => void]>([
    ['overwritten', (disk) => disk.writeFile('/copy', new Uint8Array(BYTES.length))],
    ['truncated', (disk) => disk.writeFile('/copy', '')],
    ['removed', (disk) => disk.remove('/copy')],
  ])('and a holder whose file was %s', (_, damage) => {
    it.each(['fetched', 'shared'])('reports the payload, and the holder drops its %s copy', async (origin) => {
      const net = dataNetwork()
      const [a, b] = await cluster(net)
      const warnings: string[] = []
      b.on('warning', ({ message }) => warnings.push(message))
      const { id } = await net.settle(a.share(BYTES))
      if (origin === 'shared') net.disk(b).writeFile('/copy', BYTES)
      await net.settle(origin === 'shared' ? b.share('/copy') : b.fetch(id, '/copy'))
      damage(net.disk(b))
      expect(reasons(await net.settle(a.leave()))).toEqual(['no-peer'])
      expect([b.stats().payloads.offered, warnings]).toEqual([0, [expect.stringContaining('stopped sharing')]])
    })

    it('hands the payload over again', async () => {
      const net = dataNetwork()
      const [a, b, c] = await cluster(net)
      b.acceptPayloads(({ id }) => b.fetch(id, '/copy'))
      const { id } = await net.settle(a.share(BYTES))
      await net.settle(b.fetch(id, '/copy'))
      damage(net.disk(b))
      expect(reasons(await net.settle(a.leave()))).toEqual([])
      expect(Buffer.from(BYTES).equals(net.disk(b).readFile('/copy') ?? Buffer.of())).toBe(true)
      expect((await net.settle(c.fetch(id, '/copy'))).size).toBe(BYTES.length)
    })
  })

  it('does not count bytes that the handler has shared and then modified', async () => {
    const net = dataNetwork()
    const [a, b] = await cluster(net)
    const copy = BYTES.slice()
    b.acceptPayloads(() => b.share(copy).then(() => copy.fill(0)))
    await net.settle(a.share(BYTES))
    expect(reasons(await net.settle(a.leave()))).toEqual(['no-peer'])
  })

  it('tries the next member if one declines, fails or is silent', async () => {
    const net = dataNetwork()
    const [a, declines, fails] = await cluster(net)
    const accepts = accept(await net.createNode({ join: 'a' }))
    const silent = await net.createNode({ join: 'a' })
    await net.advance(2000)
    net.addLatency(50, [accepts], [a])
    const warnings: string[] = []
    declines.acceptPayloads(() => {})
    fails.acceptPayloads(({ id }) => fails.fetch(id, '/small', { maxBytes: 1 }))
    fails.on('warning', ({ code }) => warnings.push(code))
    await net.settle(a.share(BYTES))
    net.pause(silent)
    expect(reasons(await net.settle(a.leave({ timeoutMs: 4000 })))).toEqual([])
    expect([accepts.stats().payloads.offered, warnings]).toEqual([1, ['ERR_CALLBACK']])
  })

  it('asks more members than it does at once, without a warning from Node.js', async () => {
    const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => emitWarning.mockRestore())
    const net = dataNetwork()
    const [a, b] = (await net.createCluster(20)) as Three
    accept(b)
    await net.settle(a.share(Uint8Array.of(1)))
    expect([reasons(await net.settle(a.leave())), emitWarning.mock.calls]).toEqual([[], []])
  })

  it('reports a handover that takes too long', async () => {
    const net = dataNetwork(SLOW)
    const [a, b] = await cluster(net)
    accept(b)
    await net.settle(a.share(BYTES))
    expect(reasons(await net.settle(a.leave({ timeoutMs: 1000 })))).toEqual(['timeout'])
  })

  it('hands over as many payloads as a node may have', async () => {
    const net = dataNetwork()
    const [a, b] = await cluster(net)
    accept(b)
    await net.settle(Promise.all(Array.from({ length: 256 }, (_, i) => a.share(Uint8Array.of(i)))))
    await expect(net.settle(a.share(BYTES))).rejects.toMatchObject({ code: 'ERR_BUSY' })
    await net.settle(a.share(Uint8Array.of(0))) // another handle is not another payload
    expect(reasons(await net.settle(a.leave()))).toEqual([])
    expect(b.stats().payloads.offered).toBe(256)
    await expect(net.settle(b.fetch('0'.repeat(64), '/more'))).rejects.toMatchObject({ code: 'ERR_BUSY' })
  })
})
