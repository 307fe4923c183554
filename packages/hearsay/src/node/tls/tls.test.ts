import { writeFileSync } from 'node:fs'
import { afterAll, afterEach, describe, expect, it, type TestContext } from 'vitest'
import { CertificateAuthority, replaceFiles } from '../../../../../test/support/certificates.ts'
import { neededPeer } from '../../../../../test/support/skips.ts'
import { statuses } from '../../../../../test/support/statuses.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import type { NodeOptions, NodeWarning } from '../api.ts'
import { createNode } from '../create-node.ts'
import type { HearsayNode } from '../hearsay-node.ts'
import { readCredentials } from './credentials.ts'

const DAY_MS = 86_400_000
const open: HearsayNode[] = []
const authorities: CertificateAuthority[] = []

async function authority(context: TestContext): Promise<CertificateAuthority> {
  const made = await CertificateAuthority.create(neededPeer('openssl', context))
  authorities.push(made)
  return made
}

async function make(name: string, options: NodeOptions): Promise<HearsayNode> {
  const node = await createNode({ name, bind: '127.0.0.1:0', serf: { leavePropagateMs: 20 }, ...options })
  open.push(node)
  return node
}

afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()))
})

afterAll(() => {
  for (const made of authorities) made[Symbol.dispose]()
})

describe('the files of a certificate', () => {
  it('are refused whole, with the one that is wrong and why', async (context) => {
    const ours = await authority(context)
    const theirs = await authority(context)
    const [good, other, ended] = [await ours.issue('a'), await ours.issue('b'), await ours.issue('old', -1)]
    const stranger = await theirs.issue('x')
    writeFileSync(ours.path('text'), 'no certificate')
    expect(readCredentials(good).expiresAt - Date.now()).toBeGreaterThan(9 * DAY_MS)
    expect(() => readCredentials(good, Date.now() - DAY_MS)).toThrow(/a\.pem is a certificate that begins only at/)
    expect(() => readCredentials(ended)).toThrow(/old\.pem is a certificate that ended at/)
    expect(() => readCredentials({ ...good, key: other.key })).toThrow(/b\.key is not the key of .*a\.pem/)
    expect(() => readCredentials({ ...good, ca: stranger.ca })).toThrow(/a\.pem was not issued by an authority of/)
    expect(() => readCredentials({ ...good, cert: ours.path('text') })).toThrow(/text holds no certificate/)
    expect(() => readCredentials({ ...good, key: ours.path('text') })).toThrow(/text holds no private key/)
    expect(() => readCredentials({ ...good, ca: ours.path('none') })).toThrow(/none cannot be read \(ENOENT\)/)
    await expect(make('a', { tls: ended })).rejects.toMatchObject({ code: 'ERR_BAD_CERTIFICATE' })
    await expect(make('a', { transport: 'alertmanager-tls' })).rejects.toThrow(/needs the option tls/)
    await expect(make('a', { tls: { ...good, ca: '' } })).rejects.toThrow(/tls\.ca must be the path/)
  })
})

describe('nodes with certificates', () => {
  for (const transport of ['udp+tcp', 'tcp', 'alertmanager-tls'] as const) {
    it(`are a cluster over ${transport}, and let nobody in who has none`, async (context) => {
      const [ours, theirs] = [await authority(context), await authority(context)]
      const a = await make('a', { transport, tls: await ours.issue('a') })
      const b = await make('b', { transport, tls: await ours.issue('b'), join: a.address })
      await waitUntil('they see each other', () => statuses(a)['b'] === 'alive' && statuses(b)['a'] === 'alive')
      const heard = new Promise((resolve) => b.once('event', resolve))
      a.sendEvent('news')
      await heard
      const strangers = [await make('x', { transport, tls: await theirs.issue('x') }), await make('y', {})]
      for (const stranger of strangers) {
        expect((await stranger.join(a.address)).joined).toEqual([])
      }
      expect(Object.keys(statuses(a))).toEqual(['a', 'b'])
      expect(a.stats().dropped['ERR_BAD_CERTIFICATE']).toBeGreaterThan(0)
    })
  }

  it('take a new one without a restart, and keep the old one if the new one is of no use', async (context) => {
    const ours = await authority(context)
    const tls = await ours.issue('a')
    const a = await make('a', { tls })
    const before = a.stats().certificateExpiresAt ?? 0
    const warnings: NodeWarning[] = []
    a.on('warning', (warning) => warnings.push(warning))
    replaceFiles(tls, await ours.issue('later', 20))
    await waitUntil('the new one is used', () => (a.stats().certificateExpiresAt ?? 0) > before + 9 * DAY_MS)
    const renewed = a.stats().certificateExpiresAt
    replaceFiles(tls, await ours.issue('ended', -1))
    await waitUntil('the old one is refused', () => warnings.length > 0)
    expect(warnings[0]).toMatchObject({
      code: 'ERR_BAD_CERTIFICATE',
      message: expect.stringMatching(/the old one stays/),
    })
    expect(a.stats().certificateExpiresAt).toBe(renewed)
    const b = await make('b', { tls: await ours.issue('b') })
    expect((await b.join(a.address)).joined).toEqual([a.address])
  })
})
