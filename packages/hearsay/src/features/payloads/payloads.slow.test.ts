import type { NodeWarning } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { PayloadProgress } from './payload-api.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'

const CHUNK = 65_536

/** Returns deterministic pseudo-random bytes. */
function payload(size: number, seed = 1): Buffer {
  const bytes = Buffer.alloc(size)
  for (let i = 0, x = seed; i < size; i++) bytes[i] = (x = (Math.imul(x, 1103515245) + 12345) >>> 0) >>> 24
  return bytes
}

/** Returns whether a file on a node's disk has these contents. */
function hasFile(net: DataNetwork, node: DataNode, path: string, bytes: Buffer): boolean {
  const contents = net.disk(node).readFile(path)
  return contents !== undefined && bytes.equals(contents)
}

async function cluster(net: DataNetwork, size: number): Promise<DataNode[]> {
  const nodes: DataNode[] = []
  for (let i = 0; i < size; i++) {
    nodes.push(await net.createNode({ name: `n${i}`, ...(i === 0 ? {} : { join: 'n0' }) }))
  }
  await net.until(() => nodes.every((node) => node.members().length === size))
  return nodes
}

describe('large payloads', () => {
  it('stops sharing bytes that were transferred to another thread, and says so', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const warnings: NodeWarning[] = []
    a.on('warning', (warning) => warnings.push(warning))
    const bytes = new Uint8Array(9000)
    const { id } = await net.settle(a.share(bytes))
    structuredClone(bytes, { transfer: [bytes.buffer] })
    await expect(net.settle(b.fetch(id, '/copy', { timeoutMs: 2000 }))).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
    expect(warnings).toMatchObject([{ code: 'ERR_BAD_OPTION', message: expect.stringContaining('share a copy') }])
  })

  it('copies a shared file to the nodes that fetch it, and reports progress', async () => {
    const net = dataNetwork()
    const nodes = (await cluster(net, 6)) as [DataNode, DataNode, ...DataNode[]]
    const bytes = payload(20 * CHUNK + 77)
    net.disk(nodes[0]).writeFile('/source', bytes)
    const hashed: number[] = []
    const shared = await net.settle(
      nodes[0].share('/source', { onProgress: (progress) => hashed.push(progress.bytes) }),
    )
    expect([shared.size, hashed.length, hashed.at(-1)]).toEqual([bytes.length, 21, bytes.length])
    const reported: PayloadProgress[] = []
    const fetched = await net.settle(
      Promise.all(
        [1, 2, 5].map((n) =>
          (nodes[n] as DataNode).fetch(shared.id, `/copy${n}`, {
            onProgress: (progress) => n === 1 && reported.push(progress),
          }),
        ),
      ),
    )
    for (const n of [1, 2, 5]) expect(hasFile(net, nodes[n] as DataNode, `/copy${n}`, bytes)).toBe(true)
    expect(fetched.map(({ id, size }) => [id, size])).toEqual([1, 2, 5].map(() => [shared.id, shared.size]))
    expect(reported[0]).toEqual({ size: bytes.length, bytes: 0, fetched: 0 })
    expect(reported.at(-1)).toEqual({ size: bytes.length, bytes: bytes.length, fetched: bytes.length })
    expect(net.disk(nodes[1]).list()).toEqual(['/copy1'])
    expect(nodes[1].stats().payloads).toMatchObject({ offered: 1, fetching: 0, bad: 0 })
  })

  it('is served by nodes that fetched it after the original closes, and is unavailable once all have closed', async () => {
    const net = dataNetwork()
    const [a, b, c, d] = (await cluster(net, 4)) as [DataNode, DataNode, DataNode, DataNode]
    const bytes = payload(3 * CHUNK)
    const first = await net.settle(a.share(bytes))
    const second = await net.settle(b.fetch(first.id, '/b'))
    await net.settle(first.close())
    const third = await net.settle(c.fetch(first.id, '/c'))
    expect(hasFile(net, c, '/c', bytes)).toBe(true)
    await net.settle(Promise.all([second.close(), third[Symbol.asyncDispose]()]))
    const late = d.fetch(first.id, '/d', { idleTimeoutMs: 5000 })
    await expect(net.settle(late)).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
  })

  it('resumes from the partial file, and downloads nothing if the file is complete', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const bytes = payload(30 * CHUNK)
    const { id } = await net.settle(a.share(bytes))
    const path = '/copy'
    const abort = new AbortController()
    const onProgress = ({ bytes: received }: PayloadProgress): void => {
      if (received >= 10 * CHUNK) abort.abort()
    }
    const aborted = b.fetch(id, path, { signal: abort.signal, onProgress })
    await expect(net.settle(aborted)).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    expect(net.disk(b).list()).toEqual([`${path}.part`])

    const last: PayloadProgress[] = []
    const watch = { onProgress: (progress: PayloadProgress) => last.splice(0, 1, progress) }
    const fetched = await net.settle(b.fetch(id, path, watch))
    expect(hasFile(net, b, path, bytes)).toBe(true)
    expect(last[0]?.fetched).toBeLessThanOrEqual(20 * CHUNK)
    await net.settle(fetched.close())
    await net.settle(b.fetch(id, path, watch))
    expect(last).toEqual([{ size: bytes.length, bytes: bytes.length, fetched: 0 }])
  })

  it('takes longer than the idle timeout as long as data keeps arriving', async () => {
    const net = dataNetwork({ latency: { kind: 'uniform', minMs: 40, maxMs: 50 } })
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const { id } = await net.settle(a.share(payload(120 * CHUNK)))
    const startedAt = net.now
    await net.settle(b.fetch(id, '/copy', { idleTimeoutMs: 2000 }))
    expect(net.now - startedAt).toBeGreaterThan(4000)
  })

  it('transfers payloads that are empty or smaller than a chunk', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    for (const size of [0, 1, 1000]) {
      const { id } = await net.settle(a.share(payload(size)))
      await net.settle(b.fetch(id, `/${size}`))
      expect(hasFile(net, b, `/${size}`, payload(size))).toBe(true)
    }
  })

  it('copies a payload that the node already has, and shares it until the last handle is closed', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const bytes = payload(2 * CHUNK + 5)
    net.disk(a).writeFile('/source', bytes)
    const first = await net.settle(a.share('/source'))
    const again = await net.settle(a.share(bytes))
    const copy = await net.settle(a.fetch(first.id, '/copy'))
    expect([again.id, copy.id]).toEqual([first.id, first.id])
    expect(hasFile(net, a, '/copy', bytes)).toBe(true)
    await net.settle(a.fetch(first.id, '/source')) // the shared file itself
    const [one, two] = await net.settle(Promise.all([b.fetch(first.id, '/one'), b.fetch(first.id, '/two')]))
    expect(hasFile(net, b, '/two', bytes)).toBe(true)
    await net.settle(Promise.all([one.close(), one.close()]))
    expect(b.stats().payloads?.offered).toBe(1)
    await net.settle(two.close())
    expect(b.stats().payloads?.offered).toBe(0)
  })

  it('stops sharing a file that was modified, and emits a warning', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const warnings: NodeWarning[] = []
    a.on('warning', (warning) => warnings.push(warning))
    const path = '/source'
    net.disk(a).writeFile(path, payload(3 * CHUNK))
    const { id } = await net.settle(a.share(path))
    net.disk(a).writeFile(path, payload(3 * CHUNK, 2))
    const fetching = b.fetch(id, '/copy', { idleTimeoutMs: 5000 })
    await expect(net.settle(fetching)).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
    expect(warnings).toMatchObject([{ code: 'ERR_FILE' }])
    expect(a.stats().payloads?.offered).toBe(0)
  })

  it('repairs a truncated or corrupt local file', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const bytes = payload(4 * CHUNK)
    const { id } = await net.settle(a.share(bytes))
    const path = '/copy'
    net.disk(b).writeFile(path, payload(4 * CHUNK, 3))
    net.disk(b).writeFile(`${path}.part`, bytes.subarray(0, 2 * CHUNK + 1))
    let last: PayloadProgress | undefined
    await net.settle(b.fetch(id, path, { onProgress: (progress) => (last = progress) }))
    expect(hasFile(net, b, path, bytes)).toBe(true)
    expect(last?.fetched).toBe(2 * CHUNK)
  })

  // regression: payload-stale-local-copy
  it.each([0, 50])('downloads a payload again if its copy was damaged %i ms after the fetch', async (delayMs) => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const bytes = payload(3 * CHUNK)
    const { id } = await net.settle(a.share(bytes))
    await net.settle(b.fetch(id, '/copy'))
    for (const path of ['/copy', '/other']) {
      await net.advance(delayMs)
      net.disk(b).writeFile('/copy', Buffer.from(bytes).fill(0, CHUNK, CHUNK + 6))
      await net.settle(b.fetch(id, path))
      expect(hasFile(net, b, path, bytes)).toBe(true)
    }
  })

  // regression: payload-stale-local-copy
  it('shares a copy of a payload whose first file was overwritten', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const bytes = payload(3 * CHUNK)
    net.disk(a).writeFile('/latest', bytes)
    const first = await net.settle(a.share('/latest'))
    await net.advance(50)
    net.disk(a).writeFile('/latest', payload(3 * CHUNK, 2))
    net.disk(a).writeFile('/archive', bytes)
    const { id } = await net.settle(a.share('/archive'))
    await net.settle(first.close())
    await net.settle(b.fetch(id, '/copy', { idleTimeoutMs: 5000 }))
    expect(hasFile(net, b, '/copy', bytes)).toBe(true)
  })

  it('stops when its signal aborts or its node closes', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const abort = new AbortController()
    const shared = await net.settle(a.share(payload(9), { signal: abort.signal }))
    const waiting = b.fetch('0'.repeat(64), '/x')
    const outcome = expect(waiting).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    abort.abort()
    await net.advance(10)
    expect(a.stats().payloads?.offered).toBe(0)
    await net.settle(b.close())
    await outcome
    await net.settle(shared.close())
    await expect(b.share(payload(9))).rejects.toMatchObject({ code: 'ERR_CLOSED' })
    await expect(a.share(payload(9), { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ERR_ABORTED' })
  })

  it('rejects with a specific code for file errors and invalid arguments', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const expectRejection = async (action: Promise<unknown>, code: string): Promise<void> =>
      expect(net.settle(action)).rejects.toMatchObject({ code, name: 'HearsayError' })
    await expectRejection(a.share('/nothing'), 'ERR_NO_SUCH_FILE')
    await expectRejection(b.fetch('xyz', '/x'), 'ERR_BAD_OPTION')
    const { id } = await net.settle(a.share(payload(CHUNK)))
    await expectRejection(b.fetch(id, '/x', { idleTimeoutMs: Number.NaN }), 'ERR_BAD_OPTION')
    await expectRejection(b.fetch(id, '/x', { maxBytes: 10 }), 'ERR_TOO_LARGE')
    const first = b.fetch(id, '/x')
    await expectRejection(b.fetch('1'.repeat(64), '/x'), 'ERR_BUSY')
    await net.settle(first)
    net.disk(b).remove('/x')
    await net.settle(b.fetch(id, '/x')) // the payload is still open
    expect(hasFile(net, b, '/x', payload(CHUNK))).toBe(true)
  })

  it('accepts a payload of exactly maxBytes and rejects a larger one, whether it is remote or local', async () => {
    const net = dataNetwork()
    const nodes = await cluster(net, 2)
    const { id } = await net.settle((nodes[0] as DataNode).share(payload(CHUNK + 1)))
    for (const node of nodes) {
      await expect(net.settle(node.fetch(id, '/copy', { maxBytes: CHUNK }))).rejects.toMatchObject({
        code: 'ERR_TOO_LARGE',
      })
      expect((await net.settle(node.fetch(id, '/copy', { maxBytes: CHUNK + 1 }))).size).toBe(CHUNK + 1)
    }
  })

  it('rejects a payload that does not fit on the disk before writing anything', async () => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const { id } = await net.settle(a.share(payload(2 * CHUNK)))
    net.disk(b).fill(CHUNK)
    await expect(net.settle(b.fetch(id, '/x'))).rejects.toMatchObject({ code: 'ERR_DISK_FULL' })
    expect(net.disk(b).list()).toEqual([])
  })

  it.each(['share', 'download', 'local copy'])('warns of a progress callback that throws in a %s', async (kind) => {
    const net = dataNetwork()
    const [a, b] = (await cluster(net, 2)) as [DataNode, DataNode]
    const { id } = await net.settle(a.share(payload(CHUNK)))
    const node = kind === 'download' ? b : a
    const warnings: string[] = []
    node.on('warning', ({ code }) => warnings.push(code))
    const onProgress = (): void => {
      throw new Error('mine')
    }
    const call = kind === 'share' ? node.share(payload(CHUNK), { onProgress }) : node.fetch(id, '/x', { onProgress })
    expect((await net.settle(call)).id).toBe(id)
    await net.advance(10)
    expect(warnings).toEqual(['ERR_CALLBACK'])
  })

  it('works between nodes that have broadcasts disabled', async () => {
    const net = dataNetwork()
    const a = await net.createNode({ name: 'a', broadcasts: false })
    const b = await net.createNode({ name: 'b', broadcasts: false, join: 'a' })
    const { id } = await net.settle(a.share(payload(CHUNK)))
    await net.settle(b.fetch(id, '/x'))
    expect(hasFile(net, b, '/x', payload(CHUNK))).toBe(true)
  })
})
