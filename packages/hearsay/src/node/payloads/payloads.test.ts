import {
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  truncateSync,
  unlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'
import type { NodeWarning } from '../api.ts'
import type { HearsayNode } from '../hearsay-node.ts'
import type { PayloadProgress } from './payload-api.ts'

const CHUNK = 65_536

let folder: string
const open: HearsayNode[] = []
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hearsay-payloads-'))
})
afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()))
  rmSync(folder, { recursive: true, force: true })
})

/** Returns deterministic pseudo-random bytes. */
function payload(size: number, seed = 1): Buffer {
  const bytes = Buffer.alloc(size)
  for (let i = 0, x = seed; i < size; i++) bytes[i] = (x = (Math.imul(x, 1103515245) + 12345) >>> 0) >>> 24
  return bytes
}

/** Writes a file in the test directory and returns its path. */
function writeTestFile(name: string, bytes: Uint8Array): string {
  const path = join(folder, name)
  writeFileSync(path, bytes)
  return path
}

async function cluster(net: VirtualNetwork, size: number): Promise<HearsayNode[]> {
  const nodes: HearsayNode[] = []
  for (let i = 0; i < size; i++) {
    nodes.push(await net.createNode({ name: `n${i}`, ...(i === 0 ? {} : { join: 'n0' }) }))
  }
  open.push(...nodes)
  await net.until(() => nodes.every((node) => node.members().length === size))
  return nodes
}

describe('large payloads', () => {
  it('copies a shared file to the nodes that fetch it, and reports progress', async () => {
    const net = virtualNetwork()
    const nodes = (await cluster(net, 6)) as [HearsayNode, HearsayNode, ...HearsayNode[]]
    const bytes = payload(20 * CHUNK + 77)
    const hashed: number[] = []
    const shared = await net.settle(
      nodes[0].share(writeTestFile('source', bytes), { onProgress: (progress) => hashed.push(progress.bytes) }),
    )
    expect([shared.size, hashed.length, hashed.at(-1)]).toEqual([bytes.length, 21, bytes.length])
    const reported: PayloadProgress[] = []
    const fetched = await net.settle(
      Promise.all(
        [1, 2, 5].map((n) =>
          (nodes[n] as HearsayNode).fetch(shared.id, join(folder, `copy${n}`), {
            onProgress: (progress) => n === 1 && reported.push(progress),
          }),
        ),
      ),
    )
    for (const n of [1, 2, 5]) expect(readFileSync(join(folder, `copy${n}`)).equals(bytes)).toBe(true)
    expect(fetched.map(({ id, size }) => [id, size])).toEqual([1, 2, 5].map(() => [shared.id, shared.size]))
    expect(reported[0]).toEqual({ size: bytes.length, bytes: 0, fetched: 0 })
    expect(reported.at(-1)).toEqual({ size: bytes.length, bytes: bytes.length, fetched: bytes.length })
    expect(existsSync(join(folder, 'copy1.part'))).toBe(false)
    expect(nodes[1].stats().payloads).toMatchObject({ offered: 1, fetching: 0, bad: 0 })
  })

  it('is served by nodes that fetched it after the original closes, and is unavailable once all have closed', async () => {
    const net = virtualNetwork()
    const [a, b, c, d] = (await cluster(net, 4)) as [HearsayNode, HearsayNode, HearsayNode, HearsayNode]
    const bytes = payload(3 * CHUNK)
    const first = await net.settle(a.share(bytes))
    const second = await net.settle(b.fetch(first.id, join(folder, 'b')))
    await net.settle(first.close())
    const third = await net.settle(c.fetch(first.id, join(folder, 'c')))
    expect(readFileSync(join(folder, 'c')).equals(bytes)).toBe(true)
    await net.settle(Promise.all([second.close(), third[Symbol.asyncDispose]()]))
    const late = d.fetch(first.id, join(folder, 'd'), { idleTimeoutMs: 5000 })
    await expect(net.settle(late)).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
  })

  it('resumes from the partial file, and downloads nothing if the file is complete', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as [HearsayNode, HearsayNode]
    const bytes = payload(30 * CHUNK)
    const { id } = await net.settle(a.share(bytes))
    const path = join(folder, 'copy')
    const abort = new AbortController()
    const onProgress = ({ bytes: received }: PayloadProgress): void => {
      if (received >= 10 * CHUNK) abort.abort()
    }
    const aborted = b.fetch(id, path, { signal: abort.signal, onProgress })
    await expect(net.settle(aborted)).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    expect([existsSync(path), existsSync(`${path}.part`)]).toEqual([false, true])

    const last: PayloadProgress[] = []
    const watch = { onProgress: (progress: PayloadProgress) => last.splice(0, 1, progress) }
    const fetched = await net.settle(b.fetch(id, path, watch))
    expect(readFileSync(path).equals(bytes)).toBe(true)
    expect(last[0]?.fetched).toBeLessThanOrEqual(20 * CHUNK)
    await net.settle(fetched.close())
    await net.settle(b.fetch(id, path, watch))
    expect(last).toEqual([{ size: bytes.length, bytes: bytes.length, fetched: 0 }])
  })

  it('takes longer than the idle timeout as long as data keeps arriving', async () => {
    const net = virtualNetwork({ latency: { kind: 'uniform', minMs: 40, maxMs: 50 } })
    const [a, b] = (await cluster(net, 2)) as [HearsayNode, HearsayNode]
    const { id } = await net.settle(a.share(payload(80 * CHUNK)))
    const startedAt = net.now
    await net.settle(b.fetch(id, join(folder, 'copy'), { idleTimeoutMs: 2000 }))
    expect(net.now - startedAt).toBeGreaterThan(4000)
  })

  it('transfers payloads that are empty or smaller than a chunk', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as [HearsayNode, HearsayNode]
    for (const size of [0, 1, 1000]) {
      const { id } = await net.settle(a.share(payload(size)))
      await net.settle(b.fetch(id, join(folder, `${size}`)))
      expect(readFileSync(join(folder, `${size}`)).equals(payload(size))).toBe(true)
    }
  })

  it('copies a payload that the node already has, and shares it until the last handle is closed', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as [HearsayNode, HearsayNode]
    const bytes = payload(2 * CHUNK + 5)
    const first = await net.settle(a.share(writeTestFile('source', bytes)))
    const again = await net.settle(a.share(bytes))
    const copy = await net.settle(a.fetch(first.id, join(folder, 'copy')))
    expect([again.id, copy.id]).toEqual([first.id, first.id])
    expect(readFileSync(join(folder, 'copy')).equals(bytes)).toBe(true)
    await net.settle(a.fetch(first.id, join(folder, 'source'))) // the shared file itself
    const [one, two] = await net.settle(
      Promise.all([b.fetch(first.id, join(folder, 'one')), b.fetch(first.id, join(folder, 'two'))]),
    )
    expect(readFileSync(join(folder, 'two')).equals(bytes)).toBe(true)
    await net.settle(Promise.all([one.close(), one.close()]))
    expect(b.stats().payloads?.offered).toBe(1)
    await net.settle(two.close())
    expect(b.stats().payloads?.offered).toBe(0)
  })

  it('stops sharing a file that was modified, and emits a warning', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as [HearsayNode, HearsayNode]
    const warnings: NodeWarning[] = []
    a.on('warning', (warning) => warnings.push(warning))
    const path = writeTestFile('source', payload(3 * CHUNK))
    const { id } = await net.settle(a.share(path))
    writeFileSync(path, payload(3 * CHUNK, 2))
    utimesSync(path, 1, 1)
    const fetching = b.fetch(id, join(folder, 'copy'), { idleTimeoutMs: 5000 })
    await expect(net.settle(fetching)).rejects.toMatchObject({ code: 'ERR_UNAVAILABLE' })
    expect(warnings).toMatchObject([{ code: 'ERR_FILE' }])
    expect(a.stats().payloads?.offered).toBe(0)
  })

  it('repairs a truncated or corrupt local file', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as [HearsayNode, HearsayNode]
    const bytes = payload(4 * CHUNK)
    const { id } = await net.settle(a.share(bytes))
    const path = writeTestFile('copy', payload(4 * CHUNK, 3))
    writeFileSync(`${path}.part`, bytes)
    truncateSync(`${path}.part`, 2 * CHUNK + 1)
    let last: PayloadProgress | undefined
    await net.settle(b.fetch(id, path, { onProgress: (progress) => (last = progress) }))
    expect(readFileSync(path).equals(bytes)).toBe(true)
    expect(last?.fetched).toBe(2 * CHUNK)
  })

  it('stops when its signal aborts or its node closes', async () => {
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as [HearsayNode, HearsayNode]
    const abort = new AbortController()
    const shared = await net.settle(a.share(payload(9), { signal: abort.signal }))
    const waiting = b.fetch('0'.repeat(64), join(folder, 'x'))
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
    const net = virtualNetwork()
    const [a, b] = (await cluster(net, 2)) as [HearsayNode, HearsayNode]
    const expectRejection = async (action: Promise<unknown>, code: string): Promise<void> =>
      expect(net.settle(action)).rejects.toMatchObject({ code, name: 'HearsayError' })
    await expectRejection(a.share(join(folder, 'nothing')), 'ERR_NO_SUCH_FILE')
    await expectRejection(a.share(folder), 'ERR_FILE')
    await expectRejection(b.fetch('xyz', join(folder, 'x')), 'ERR_BAD_OPTION')
    const { id } = await net.settle(a.share(payload(CHUNK)))
    await expectRejection(b.fetch(id, join(folder, 'no', 'x')), 'ERR_NO_SUCH_FILE')
    await expectRejection(b.fetch(id, folder), 'ERR_FILE')
    await expectRejection(b.fetch(id, join(folder, 'x'), { idleTimeoutMs: Number.NaN }), 'ERR_BAD_OPTION')
    await expectRejection(b.fetch(id, join(folder, 'x'), { maxBytes: 10 }), 'ERR_TOO_LARGE')
    const first = b.fetch(id, join(folder, 'x'))
    await expectRejection(b.fetch('1'.repeat(64), join(folder, 'x')), 'ERR_BUSY')
    await net.settle(first)
    unlinkSync(join(folder, 'x'))
    await net.settle(b.fetch(id, join(folder, 'x'))) // the payload is still open
    expect(readFileSync(join(folder, 'x')).equals(payload(CHUNK))).toBe(true)
    const bystander = await net.createNode({ broadcasts: false })
    await expectRejection(bystander.share(payload(1)), 'ERR_UNSUPPORTED')
  })
})
