import { fileURLToPath } from 'node:url'
import { CertificateAuthority } from '../../test/support/certificates.ts'
import { findPeer } from '../../test/support/peers.ts'
import type { Command, Contestant } from './peer-process.ts'
import { ForkedProcess } from '../support/forked-process.ts'
import { summarize } from '../support/statistics.ts'

/**
 * `npm run bench -- rpc`: compares the CPU time of a round trip between two processes, both ends together, with that of a
 * keep-alive `node:http` request, and with a key, with that of `node:https`. The contestants take turns.
 */
const SCRIPT = fileURLToPath(new URL('peer-process.js', import.meta.url))
const CONTESTANTS: readonly Contestant[] = ['node:http', 'hearsay', 'node:https', 'hearsay, encrypted']
const ROUNDS = 5
const LOADS = [
  { requests: 5000, concurrency: 1, bytes: 100 },
  { requests: 6400, concurrency: 64, bytes: 100 },
  { requests: 100, concurrency: 1, bytes: 1_000_000 },
]

using authority = await CertificateAuthority.create(findPeer('openssl') ?? 'openssl')
const { cert, key, ca } = await authority.issue('server')
const pairs = await Promise.all(CONTESTANTS.map(startPair))
for (const load of LOADS) {
  const samples = pairs.map((): number[] => [])
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [i, pair] of pairs.entries()) {
      const before = await cpuMicroseconds(pair)
      await pair[0].request({ type: 'call', ...load })
      if (round > 0) samples[i]?.push(((await cpuMicroseconds(pair)) - before) / load.requests) // round 0 warms up
    }
  }
  const medians = samples.map((values) => summarize(values).median)
  process.stdout.write(`${load.bytes} bytes, ${load.concurrency} at a time\n`)
  for (const [i, us] of medians.entries()) {
    const ratio = i % 2 === 0 ? '' : `  ${(us / (medians[i - 1] as number)).toFixed(2)} × ${CONTESTANTS[i - 1]}`
    process.stdout.write(`  ${CONTESTANTS[i]?.padEnd(20)} ${us.toFixed(1).padStart(8)} µs CPU${ratio}\n`)
  }
}
await Promise.all(pairs.flat().map((child) => child.close()))

type Pair = [client: ForkedProcess<Command, string>, server: ForkedProcess<Command, string>]

async function startPair(contestant: Contestant): Promise<Pair> {
  const [client, server]: Pair = [
    new ForkedProcess(SCRIPT, [cert, key, ca]),
    new ForkedProcess(SCRIPT, [cert, key, ca]),
  ]
  await client.request({ type: 'connect', contestant, address: await server.request({ type: 'serve', contestant }) })
  return [client, server]
}

async function cpuMicroseconds([client, server]: Pair): Promise<number> {
  return Number(await client.request({ type: 'cpu' })) + Number(await server.request({ type: 'cpu' }))
}
