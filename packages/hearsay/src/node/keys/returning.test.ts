import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import type { NodeOptions } from '../api.ts'
import { createNode } from '../create-node.ts'
import type { HearsayNode } from '../hearsay-node.ts'
import { fingerprint } from '../keyring.ts'

const open: HearsayNode[] = []
afterEach(() => Promise.all(open.splice(0).map((node) => node.close())))

const FAST = { probeIntervalMs: 200, probeTimeoutMs: 100, gossipIntervalMs: 20 }
const [OLD, NEW] = [1, 2].map((byte) => Buffer.alloc(32, byte)) as [Buffer, Buffer]

async function make(name: string, options: NodeOptions): Promise<HearsayNode> {
  const node = await createNode({ name, bind: '127.0.0.1:0', swim: FAST, ...options })
  open.push(node)
  return node
}

/** With either it may be links that bring the key: who cannot read datagrams takes them for lost, and asks for links. */
const TRANSPORTS = ['udp+tcp', 'tcp'] as const

it.each(TRANSPORTS)(
  'with %s a node that has slept through a change of keys joins by the old one, is given the new one, and keeps it',
  async (transport) => {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-return-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const keyring = join(folder, 'ring')
    const a = await make('a', { transport, key: OLD })
    const b = await make('b', { transport, key: OLD, join: a.address })
    const c = await make('c', { transport, key: OLD, keyring, join: a.address })
    await waitUntil('all are there', () => [a, b, c].every((node) => node.members().length === 3))
    await c.close()
    await waitUntil('c is missed', () => [a, b].every((node) => node.member('c')?.status === 'failed'))
    for await (const { phase } of a.keys.rotate({ key: NEW })) expect(phase).not.toBe('removed')

    const back = await make('c', { transport, keyring, join: b.address }) // not to who has changed the key
    await back.ready
    await waitUntil('the old key is gone everywhere', () =>
      [a, b, back].every(({ keys }) => keys.ring.join() === fingerprint(NEW)),
    )
    await waitUntil('all are there again', () =>
      [a, b, back].every((node) => node.members().every(({ status }) => status === 'alive')),
    )
    await back.close()
    const again = await make('c', { transport, keyring, join: b.address })
    expect(again.keys.ring).toEqual([fingerprint(NEW)])
    await again.ready
  },
)
