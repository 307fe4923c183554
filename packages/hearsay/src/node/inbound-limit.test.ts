import { connect, type Socket } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { createNode } from './create-node.ts'
import type { HearsayNode } from './hearsay-node.ts'

/** memberlist's limit on inbound exchanges. */
const LIMIT = 128
const HELLO = Buffer.from('hearsay-link/1\n\x01\x02')

const open: { destroy(): unknown }[] = []

async function start(): Promise<HearsayNode> {
  const node = await createNode({ name: 'a', bind: '127.0.0.1:0' })
  open.push({ destroy: () => node.close() })
  return node
}

/** Opens connections to a node and counts how many it closes. */
class ClientGroup {
  readonly sockets: readonly Socket[]
  closed = 0
  /** Total bytes received from the node. */
  received = 0

  constructor(node: HearsayNode, count: number, greeting?: Buffer) {
    const [host = '', port] = node.address.split(':')
    this.sockets = Array.from({ length: count }, () => connect({ host, port: Number(port) }))
    for (const socket of this.sockets) {
      socket.on('error', () => {}) // a reset also counts as a rejection
      socket.on('close', () => this.closed++)
      socket.on('data', (chunk) => (this.received += chunk.length))
      if (greeting !== undefined) socket.write(greeting)
      open.push(socket)
    }
  }
}

afterEach(async () => {
  await Promise.all(open.splice(0).map((each) => each.destroy()))
})

describe('the inbound connection limit', () => {
  it('rejects and counts excess connections, and keeps existing ones', async () => {
    const a = await start()
    const kept = new ClientGroup(a, LIMIT)
    await waitUntil('the limit is reached', () => a.stats().streamsAccepted === LIMIT)
    expect(a.stats().streamsRejected).toBe(0)
    const rejected = new ClientGroup(a, 200)
    await waitUntil('the excess connections are closed', () => rejected.closed === 200)
    expect(a.stats()).toMatchObject({ streamsAccepted: LIMIT, streamsRejected: 200 })
    expect(kept.closed).toBe(0)
  })

  it('accepts connections again after others close', async () => {
    const a = await start()
    const first = new ClientGroup(a, LIMIT)
    await waitUntil('the limit is reached', () => a.stats().streamsAccepted === LIMIT)
    for (const socket of first.sockets) socket.destroy()
    const b = await createNode({ name: 'b', bind: '127.0.0.1:0', join: a.address })
    open.push({ destroy: () => b.close() })
    await b.ready
    expect(a.members().length).toBe(2)
  })

  it('does not count persistent connections against the exchange limit', async () => {
    const a = await start()
    const greeting = HELLO.length - 2 // the node's hello has no port
    const groups: ClientGroup[] = []
    for (let i = 0; i < 3; i++) {
      const some = new ClientGroup(a, 100, HELLO) // a connection counts as an exchange until its hello arrives
      groups.push(some)
      await waitUntil('all connections receive a hello', () => some.received === 100 * greeting)
    }
    expect(groups.map(({ closed }) => closed)).toEqual([0, 0, 0])
    expect(a.stats().streamsRejected).toBe(0)
  })
})
