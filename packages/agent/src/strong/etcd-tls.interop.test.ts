import { rmSync } from 'node:fs'
import { expect, it } from 'vitest'
import { CertificateAuthority, replaceFiles } from '../../../../test/support/certificates.ts'
import { EtcdCluster } from '../../../../test/support/etcd-cluster.ts'
import { requirePeer } from '../../../../test/support/skips.ts'
import { createAgent } from '../index.ts'

const POLLING = { timeout: 30_000 }

it.concurrent.for(['cannot be read', 'expired'])(
  'an agent outlasts a TLS file for etcd that %s',
  async (problem, context) => {
    using authority = await CertificateAuthority.create(requirePeer('openssl', context))
    const [valid, tls] = [await authority.issue('etcd'), await authority.issue('client', -1)]
    if (problem !== 'expired') rmSync(tls.cert)
    const flags = [`--cert-file=${valid.cert}`, `--key-file=${valid.key}`, `--trusted-ca-file=${valid.ca}`]
    await using cluster = await EtcdCluster.start(requirePeer('etcd', context), 1, [...flags, '--client-cert-auth'])
    const strongStore = { etcd: { endpoints: cluster.endpoints, tls } }
    await using agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: false, strongStore })
    const finding = { code: 'ERR_STRONG_STORE', message: expect.stringContaining(`client.pem ${problem}`) }
    await context.expect.poll(() => agent.node.findings(), POLLING).toMatchObject([finding])
    replaceFiles(tls, valid)
    await context.expect.poll(() => agent.node.findings(), POLLING).toEqual([])
  },
)
