import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { createNode, etcdStore, handleShutdown } from 'hearsay'
import { createAgent } from 'hearsay-agent'
import type { Plugin, PluginContext } from 'hearsay/plugin-api'
import { ring, shardedMap } from 'hearsay/plugins'
import { expect, it, onTestFinished } from 'vitest'
import { CertificateAuthority } from '../support/certificates.ts'
import { SecretFinder } from '../support/printed-secrets.ts'
import { requirePeer } from '../support/skips.ts'

it('prints no TLS key of a node, an agent, a client of etcd or the application', async (context) => {
  using authority = await CertificateAuthority.create(requirePeer('openssl', context))
  const tls = await authority.issue('a')
  const pem = readFileSync(tls.key, 'utf8')
  const finder = new SecretFinder({
    PEM: pem.split('\n')[2] as string,
    DER: Buffer.from(pem.replaceAll(/-+[A-Z ]+-+/g, ''), 'base64'),
  })
  const server = createServer({ key: pem, cert: readFileSync(tls.cert) }, (_, response) =>
    response.writeHead(403).end(),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  expect(await finder.reachable({ server })).not.toEqual([])

  const contexts: PluginContext[] = []
  const spy: Plugin = { name: 'spy', setup: (own) => ({ contexts: contexts.push(own) }) }
  await using agent = await createAgent({
    name: 'agent',
    bind: '127.0.0.1:0',
    tls,
    http: false,
    https: '127.0.0.1:0',
    httpsTls: { cert: tls.cert, key: tls.key },
    checkTls: { cert: tls.cert, key: tls.key },
    tokenDir: authority.folder,
  })
  await using node = await createNode({
    bind: '127.0.0.1:0',
    join: agent.node.address,
    tls,
    plugins: [spy, ring(), shardedMap()],
  })
  onTestFinished(handleShutdown(node, { server }))
  await node.ready()
  const etcd = etcdStore({ endpoints: [`https://127.0.0.1:${Reflect.get(server.address() as object, 'port')}`], tls })
  onTestFinished(() => etcd.close())
  const error = await etcd.read({ prefix: '' }, { timeoutMs: 1000 }).catch((cause: unknown) => cause)
  const objects = { agent, node, contexts, etcd, error, map: node.shardedMap('m'), ring: node.ring('r') }
  expect([await finder.reachable(objects), finder.printed(objects)]).toEqual([[], []])
})
