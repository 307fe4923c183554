import { afterEach, describe, expect, it, vi } from 'vitest'
import { CertificateAuthority } from '../../../../test/support/certificates.ts'
import { requirePeer } from '../../../../test/support/skips.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { createNode } from '../platform/create-node.ts'
import type { NodeOptions } from '../platform/options.ts'
import { SocketNetwork } from '../platform/socket-network.ts'
import { Router } from './router.ts'

const SECRET = 'for the other end only'

/** Sends a request between two nodes that refuse each other's connections, and returns whether the relay could read it. */
async function canRelayRead(options: NodeOptions): Promise<boolean> {
  const common = { ...options, bind: '127.0.0.1:0' }
  await using relay = await createNode({ ...common, name: 'relay' })
  const connect: SocketNetwork['connect'] = Reflect.get(SocketNetwork.prototype, 'connect')
  vi.spyOn(SocketNetwork.prototype, 'connect').mockImplementation(function (this: SocketNetwork, to, listener) {
    const isAllowed = [this.self, to].some((peer) => this.book.describe(peer) === relay.address)
    return connect.call(this, isAllowed ? to : (this.book.internText('127.0.0.1', 1) ?? to), listener)
  })
  const onMessage = vi.spyOn(Router.prototype, 'onMessage')
  await using a = await createNode({ ...common, name: 'a', join: relay.address })
  await using b = await createNode({ ...common, name: 'b', join: relay.address })
  b.handle('echo', (payload) => payload)
  const echo = (): Promise<string> =>
    a.request('b', 'echo', SECRET).then((bytes) => Buffer.from(bytes).toString(), String)
  await waitUntil('a request passes the relay', async () => (await echo()) === SECRET, { seen: echo })
  expect(a.stats().relayed).toEqual([{ member: 'b', via: ['relay'] }])
  return onMessage.mock.calls.some(([, message]) => 'bytes' in message && Buffer.from(message.bytes).includes(SECRET))
}

afterEach(() => vi.restoreAllMocks())

describe('a relay', () => {
  it('can read the traffic of a cluster without encryption', async () => {
    expect(await canRelayRead({})).toBe(true)
  })

  it('cannot read the traffic of a cluster with a key', async () => {
    expect(await canRelayRead({ key: new Uint8Array(32).fill(1) })).toBe(false)
  })

  it('cannot read the traffic of a cluster with TLS and no key', async (context) => {
    using authority = await CertificateAuthority.create(requirePeer('openssl', context))
    expect(await canRelayRead({ transport: 'tcp', tls: await authority.issue('member') })).toBe(false)
  })
})
