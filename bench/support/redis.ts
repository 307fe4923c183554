import { execFileSync } from 'node:child_process'
import type { TlsFiles } from 'hearsay-common/node'
import { Redis } from 'ioredis'
import { freePort } from '../../test/support/free-ports.ts'
import { PeerServer } from '../../test/support/peer-server.ts'
import { findPeer, installRedis } from '../../test/support/peers.ts'
import { waitUntil } from '../../test/support/wait-until.ts'

/** A Redis primary with one replica. */
export interface ReplicatedRedis extends AsyncDisposable {
  readonly servers: readonly [primary: PeerServer, replica: PeerServer]
  /** The primary's URL, which starts with `rediss:` if it has TLS. */
  readonly url: string
}

/** Fetches Redis if it is missing, and prints the version that the benchmark will run. */
export function prepareRedis(): void {
  installRedis(console.error)
  const program = findPeer('redis-server')
  if (program !== undefined) execFileSync(program, ['--version'], { stdio: 'inherit' })
}

/** Resolves once the replica is online. With `tls`, both the clients and the replica use TLS. */
export async function startReplicatedRedis(tls?: TlsFiles): Promise<ReplicatedRedis> {
  const files = tls && ['--tls-cert-file', tls.cert, '--tls-key-file', tls.key, '--tls-ca-cert-file', tls.ca]
  const secure = files === undefined ? [] : [...files, '--tls-auth-clients', 'no', '--tls-replication', 'yes']
  const tlsPort = tls === undefined ? '0' : String(await freePort())
  const primary = await PeerServer.start('redis-server', [
    '--repl-diskless-sync-delay',
    '0',
    '--tls-port',
    tlsPort,
    ...secure,
  ])
  const address = tls === undefined ? primary.address : `127.0.0.1:${tlsPort}`
  const follow = ['--replicaof', ...address.split(':'), '--repl-diskless-load', 'swapdb', ...secure]
  const servers = [primary, await PeerServer.start('redis-server', follow)] as const
  const redis = new Redis(`redis://${primary.address}`)
  await waitUntil('the replica is online', async () => (await redis.info('replication')).includes('state=online'))
  redis.disconnect()
  return {
    servers,
    url: `${tls === undefined ? 'redis' : 'rediss'}://${address}`,
    [Symbol.asyncDispose]: async () => void (await Promise.all(servers.map((server) => server.kill()))),
  }
}

/** Returns the bytes that a server has allocated. */
export async function usedBytesOf({ address }: PeerServer): Promise<number> {
  const redis = new Redis(`redis://${address}`)
  const info = await redis.info('memory').finally(() => redis.disconnect())
  return Number(/^used_memory:(\d+)/m.exec(info)?.[1])
}
