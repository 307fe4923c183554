import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from '../../packages/hearsay/src/index.ts'
import { TlsCluster } from '../interop/tls-cluster.ts'
import { CertificateAuthority, replaceFiles } from '../support/certificates.ts'
import { findPeer, missingPeer } from '../support/peers.ts'
import { waitUntil } from '../support/wait-until.ts'
import type { Check, Report } from './check.ts'

const LIMIT = { limitMs: 60_000, everyMs: 100 }
/** How long nobody may suspect anybody. */
const QUIET_MS = { small: 3000, full: 60_000 }

/** Streams under mutual TLS, among nodes and with real Alertmanagers. */
export const tlsCheck: Check = {
  name: 'tls',
  title:
    'nodes and real Alertmanagers are one cluster over mutual TLS; strangers stay out, a certificate is renewed while the node runs',
  smallLimitMs: 120_000,
  async run(size, report, signal) {
    const [program, openssl] = [findPeer('prometheus-alertmanager'), findPeer('openssl')]
    if (openssl === undefined) return report.skip(missingPeer('openssl'))
    if (program === undefined) return report.skip(missingPeer('prometheus-alertmanager'))
    using authority = await CertificateAuthority.create(openssl)
    using foreign = await CertificateAuthority.create(openssl)
    report.progress('nodes')
    await renew(authority, foreign, report)
    report.progress('Alertmanagers')
    const cluster = await TlsCluster.start(program, authority)
    try {
      await meet(cluster, report)
      await sleep(QUIET_MS[size], undefined, { signal })
      await expectQuiet(cluster, report)
    } finally {
      await cluster.stop()
    }
  },
}

/** A node gets a new certificate; who comes later is let in, and who has one of another authority is not. */
async function renew(authority: CertificateAuthority, foreign: CertificateAuthority, report: Report): Promise<void> {
  const bind = '127.0.0.1:0'
  const tls = await authority.issue('a')
  await using a = await createNode({ name: 'a', bind, tls })
  const before = a.stats().certificateExpiresAt ?? 0
  replaceFiles(tls, await authority.issue('a-later', 20))
  const ms = await waitUntil('the new certificate is used', () => a.stats().certificateExpiresAt !== before, LIMIT)
  report.figure('a new certificate is used after', ms, 'ms')
  await using b = await createNode({ name: 'b', bind, tls: await authority.issue('b') })
  await using stranger = await createNode({ name: 'x', bind, tls: await foreign.issue('x') })
  report.expect((await b.join(a.address)).joined.length === 1, 'a node with a certificate could not join')
  report.expect((await stranger.join(a.address)).joined.length === 0, 'a node of another authority could join')
}

async function meet({ alertmanagers, hearsay, addresses }: TlsCluster, report: Report): Promise<void> {
  const views = (): Promise<string[]> => Promise.all(alertmanagers.map(async (one) => (await one.peers()).join()))
  const isWhole = async (): Promise<boolean> => (await views()).every((view) => view === addresses)
  const ms = await waitUntil('both Alertmanagers know all', isWhole, { ...LIMIT, seen: views })
  report.figure('both Alertmanagers know hearsay after', ms, 'ms')
  for (const [i, alertmanager] of alertmanagers.entries()) {
    const id = await alertmanager.silence('job')
    const isThere = async (): Promise<boolean> =>
      JSON.stringify(await hearsay.get('alertmanager/silences')).includes(id)
    report.figure(
      `hearsay has the silence of Alertmanager ${i + 1}`,
      await waitUntil('it is there', isThere, LIMIT),
      'ms',
    )
  }
}

async function expectQuiet({ alertmanagers, hearsay }: TlsCluster, report: Report): Promise<void> {
  for (const { suspected, complaints } of alertmanagers) {
    report.expect(suspected.length === 0, `an Alertmanager suspected ${suspected.join(', ')}`)
    report.expect(complaints.length === 0, `an Alertmanager complains: ${complaints.join('; ')}`)
  }
  const { dropped, suspicions } = await hearsay.stats()
  const told = JSON.stringify({ dropped, suspicions })
  report.expect(told === '{"dropped":{},"suspicions":0}', `hearsay has seen ${told}`)
}
