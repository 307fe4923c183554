import { findPeer } from '../../test/support/peers.ts'
import { measurePacketPath } from './packet-path/measure-packet-path.ts'
import { compareCosts } from './packet-path/packet-costs.ts'
import type { Summary } from '../support/statistics.ts'

/**
 * `npm run bench -- packet-path`: compares the CPU time per ping of a hearsay agent, an echo server and a Serf agent.
 */
const all = await measurePacketPath({
  serf: findPeer('serf'),
  rounds: 5,
  seconds: 4,
  rate: 15_000,
  progress: (text) => process.stderr.write(`  … ${text}\n`),
})
for (const costs of all) {
  const { hearsay, other, ratio } = compareCosts(costs)
  print(costs.baseline, costs.rate, other)
  print('hearsay', costs.rate, hearsay)
  process.stdout.write(`hearsay / ${costs.baseline} ${ratio.toFixed(2)}\n`)
}

function print(name: string, rate: number, { min, median, max }: Summary): void {
  const times = [min, median, max].map((us) => us.toFixed(1)).join(' / ')
  process.stdout.write(`${name.padEnd(8)} ${times} µs CPU per ping at ${rate}/s (min / median / max)\n`)
}
