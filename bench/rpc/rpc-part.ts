/** An encrypted echo request between two processes, against a keep-alive request of `node:https`. */
import { CertificateAuthority } from '../../test/support/certificates.ts'
import { findPeer } from '../../test/support/peers.ts'
import { builtScript } from '../../test/support/project.ts'
import type { Part } from '../all/bench.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { cpuMicrosecondsOf } from '../support/process-cost.ts'
import type { Command, Contestant } from './peer-process.ts'

const SCRIPT = builtScript('bench/rpc/peer-process.js')
/** The bytes of all requests in a round. */
const ROUND_BYTES = 50e6
const LOADS = [
  { name: 'request: one at a time', by: 'request', concurrency: 1, typicalBytes: 10_000 },
  { name: 'request: 64 at a time', by: 'request', concurrency: 64, typicalBytes: 100 },
  { name: 'ring: request, one at a time', by: 'ring request', concurrency: 1, typicalBytes: 100 },
] as const

export const part: Part = async (bench) => {
  using authority = await CertificateAuthority.create(findPeer('openssl') ?? 'openssl')
  const { cert, key, ca } = await authority.issue('server')
  await using processes = new AsyncDisposableStack()
  const start = (): ForkedProcess<Command, string> =>
    processes.adopt(new ForkedProcess<Command, string>(SCRIPT, [cert, key, ca]), (child) => child.kill())
  const connect = async (contestant: Contestant): Promise<(call: Command & { type: 'call' }) => Promise<number>> => {
    const [client, server] = [start(), start()]
    await client.request({ type: 'connect', contestant, address: await server.request({ type: 'serve', contestant }) })
    return async (call) => (await cpuMicrosecondsOf([client, server], () => client.request(call))) / call.requests
  }
  const theirs = await connect('node:https')
  for (const { name, by, concurrency, typicalBytes } of LOADS.filter((load) => bench.wants(load.name))) {
    const ours = await connect(by)
    for (const bytes of bench.sizes(name, typicalBytes)) {
      const requests = concurrency * Math.ceil(Math.min(bench.isQuick ? 100 : 5000, ROUND_BYTES / bytes) / concurrency)
      const call = { type: 'call', requests, concurrency, bytes } as const
      await bench.compare({ name, via: 'library', size: bytes, of: 'bytes', items: bytes }, () => ours(call), {
        name: 'node:https',
        round: () => theirs(call),
      })
    }
  }
}
