import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { NodeWarning } from 'hearsay-common'
import { readCredentials } from 'hearsay-common/node'
import { afterAll, afterEach, describe, expect, it, type TestContext } from 'vitest'
import { CertificateAuthority, replaceFiles } from '../../../../../test/support/certificates.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'
import { statuses } from '../../../../../test/support/statuses.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import type { HearsayNode } from '../../assembly/plan-node.ts'
import type { PeerId } from '../../core/env.ts'
import { knock } from '../../node/startup/hung-seeds.ts'
import { createNode } from '../create-node.ts'
import type { NodeOptions } from '../options.ts'
import { SocketHost } from '../socket-host.ts'

const DAY_MS = 86_400_000
const open: HearsayNode[] = []
const authorities: CertificateAuthority[] = []

async function authority(context: TestContext): Promise<CertificateAuthority> {
  const ca = await CertificateAuthority.create(requirePeer('openssl', context))
  authorities.push(ca)
  return ca
}

async function start(name: string, options: NodeOptions): Promise<HearsayNode> {
  const node = await createNode({ name, bind: '127.0.0.1:0', serf: { leavePropagateMs: 20 }, ...options })
  open.push(node)
  return node
}

afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()))
})

afterAll(() => {
  for (const ca of authorities) ca[Symbol.dispose]()
})

describe('readCredentials', () => {
  it('rejects invalid files, naming the file and the problem', async (context) => {
    const ours = await authority(context)
    const theirs = await authority(context)
    const good = await ours.issue('a')
    const other = await ours.issue('b')
    const expired = await ours.issue('old', -1)
    const outsider = await theirs.issue('x')
    writeFileSync(ours.path('text'), 'no certificate')
    expect(readCredentials(good).expiresAt - Date.now()).toBeGreaterThan(9 * DAY_MS)
    expect(() => readCredentials(good, Date.now() - DAY_MS)).toThrow(/a\.pem is not valid until/)
    expect(() => readCredentials(expired)).toThrow(/old\.pem expired at/)
    expect(() => readCredentials({ ...good, key: other.key })).toThrow(/b\.key does not match the certificate .*a\.pem/)
    expect(() => readCredentials({ ...good, ca: outsider.ca })).toThrow(/a\.pem was not issued by a CA in/)
    expect(() => readCredentials({ ...good, cert: ours.path('text') })).toThrow(/text contains no PEM certificate/)
    expect(() => readCredentials({ ...good, key: ours.path('text') })).toThrow(
      /text contains no unencrypted PEM private key/,
    )
    expect(() => readCredentials({ ...good, ca: ours.path('none') })).toThrow(/none cannot be read \(ENOENT\)/)
    await expect(start('a', { tls: expired })).rejects.toMatchObject({ code: 'ERR_BAD_CERTIFICATE' })
    await expect(start('a', { transport: 'alertmanager-tls' })).rejects.toThrow(/requires the tls option/)
    await expect(start('a', { tls: { ...good, ca: '' } })).rejects.toThrow(/tls\.ca must be the path/)
  })
})

describe('mutual TLS', () => {
  for (const transport of ['udp+tcp', 'tcp', 'alertmanager-tls'] as const) {
    it(`forms a cluster over ${transport} and rejects nodes without a valid certificate`, async (context) => {
      const ours = await authority(context)
      const theirs = await authority(context)
      const a = await start('a', { transport, tls: await ours.issue('a') })
      const b = await start('b', { transport, tls: await ours.issue('b'), join: a.address })
      await waitUntil('the nodes see each other', () => statuses(a)['b'] === 'alive' && statuses(b)['a'] === 'alive')
      const received = new Promise((resolve) => b.once('event', resolve))
      a.sendEvent('deploy')
      await received
      const outsiders = [await start('x', { transport, tls: await theirs.issue('x') }), await start('y', {})]
      for (const outsider of outsiders) {
        expect((await outsider.join(a.address)).joined).toEqual([])
      }
      expect(Object.keys(statuses(a))).toEqual(['a', 'b'])
      expect(a.stats().dropped['ERR_BAD_CERTIFICATE']).toBeGreaterThan(0)
    })
  }

  it('closes its connections when a CA is removed', async (context) => {
    const [ours, theirs] = [await authority(context), await authority(context)]
    const [tls, other] = [await ours.issue('a'), await theirs.issue('b')]
    const own = readFileSync(tls.ca, 'utf8')
    const both = own + readFileSync(other.ca, 'utf8')
    for (const { ca } of [tls, other]) writeFileSync(ca, both)
    const a = await start('a', { transport: 'tcp', tls })
    const b = await start('b', { transport: 'tcp', tls: other, join: a.address })
    a.handle('ping', () => 'pong')
    await b.ready()
    await b.request('a', 'ping')
    writeFileSync(tls.ca, own)
    await waitUntil('b is shut out', () => statuses(a)['b'] === 'failed')
  })

  it('sees that a process listens, although it hangs before the handshake', async (context) => {
    const bind = { host: '127.0.0.1', port: 0 }
    const tls = await (await authority(context)).issue('a')
    const host = await SocketHost.open({ bind, portCount: 1, advertise: bind, transport: 'tcp', tls }, 1000)
    context.onTestFinished(() => host.stop().then(() => host.close()))
    const server = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, bind.host)
    await once(server, 'listening')
    const [peer] = await host.network.resolve(bind.host, (server.address() as AddressInfo).port)
    expect(await knock(host, peer as PeerId)).toBe('accepted')
    await server[Symbol.asyncDispose]()
    expect(await knock(host, peer as PeerId)).toBe('refused')
  })

  // regression: idle-connections
  it('lets a member join while another host holds silent connections and fails handshakes', async (context) => {
    const ours = await authority(context)
    const a = await start('a', { tls: await ours.issue('a') })
    const warnings: NodeWarning[] = []
    a.on('warning', (warning) => warnings.push(warning))
    let closed = 0
    const dial = (): Socket =>
      connect({ host: '127.0.0.1', port: a.member('a')?.port ?? 0, localAddress: '127.0.0.9' })
        .on('error', () => {})
        .on('close', () => closed++)
        .resume()
    const sockets = Array.from({ length: 200 }, dial)
    await waitUntil('the silent connections are limited', () => closed === 200 - 128)
    expect(warnings[0]).toMatchObject({ code: 'ERR_TOO_MANY_CONNECTIONS', peer: '127.0.0.9' })
    for (const socket of sockets) socket.destroy()
    const rejected = (): number => a.stats().dropped['ERR_TOO_MANY_CONNECTIONS'] ?? 0
    await waitUntil('the host is refused before its handshake', () => {
      for (let i = 0; i < 20; i++) sockets.push(dial().end('no TLS'))
      return rejected() > 200 - 128
    })
    const b = await start('b', { tls: await ours.issue('b') })
    expect((await b.join(a.address)).joined).toEqual([a.address])
  })

  it('reloads a renewed certificate, and keeps the current one if the replacement is invalid', async (context) => {
    const ours = await authority(context)
    const tls = await ours.issue('a')
    const a = await start('a', { tls })
    const before = a.stats().certificateExpiresAt ?? 0
    const warnings: NodeWarning[] = []
    a.on('warning', (warning) => warnings.push(warning))
    replaceFiles(tls, await ours.issue('later', 20))
    await waitUntil('the new certificate is in use', () => (a.stats().certificateExpiresAt ?? 0) > before + 9 * DAY_MS)
    const renewed = a.stats().certificateExpiresAt
    replaceFiles(tls, await ours.issue('ended', -1))
    await waitUntil('the expired certificate is rejected', () => warnings.length > 0)
    expect(warnings[0]).toMatchObject({
      code: 'ERR_BAD_CERTIFICATE',
      message: expect.stringMatching(/keeping the previous certificate/),
    })
    expect(a.stats().certificateExpiresAt).toBe(renewed)
    const b = await start('b', { tls: await ours.issue('b') })
    expect((await b.join(a.address)).joined).toEqual([a.address])
  })
})
