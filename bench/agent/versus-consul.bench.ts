import { setTimeout as sleep } from 'node:timers/promises'
import { findPeer, missingPeer } from '../../test/support/peers.ts'
import { residentMiB } from '../support/process-cost.ts'
import { select } from '../support/select.ts'
import { summarize } from '../support/statistics.ts'
import { Cluster } from './cluster.ts'
import { LOADS } from './loads.ts'

/**
 * `npm run bench -- versus-consul [answers] [SIGKILL] [SIGSTOP]`: compares three agents with a Consul server and two clients, each
 * with 200 instances of 40 services. The two take turns, and each figure is a median.
 */
const ROUNDS = 3
const QUERIES = 15_000
const FAILURES = 5

const program = findPeer('consul')
if (program === undefined) throw new Error(missingPeer('consul'))
const parts = select(['answers', 'SIGKILL', 'SIGSTOP'], String, process.argv.slice(2))
await using consul = await Cluster.create(program)
await using hearsay = await Cluster.create(undefined)
const clusters = [consul, hearsay]

await Promise.all(clusters.map((cluster) => cluster.start()))
await compare('Resident memory without services, MiB', 1, ({ pid }) => Promise.resolve(residentMiB(pid)))
await Promise.all(clusters.map((cluster) => cluster.register()))
for (const load of parts.includes('answers') ? LOADS : []) {
  for (const cluster of clusters) await load.run(cluster, QUERIES) // warms up
  await compare(`${load.name}, answers per CPU-second`, ROUNDS, async (cluster) => {
    const before = cluster.cpuSeconds
    await load.run(cluster, QUERIES)
    return QUERIES / (cluster.cpuSeconds - before)
  })
}
await compare('Resident memory afterwards, MiB', 1, ({ pid }) => Promise.resolve(residentMiB(pid)))
// A killed process refuses connections. A stopped one is silent, like a host that has lost power.
for (const signal of (['SIGKILL', 'SIGSTOP'] as const).filter((name) => parts.includes(name))) {
  await compare(`Instances gone after ${signal}, ms`, FAILURES, async (cluster) => {
    await sleep(2000 + Math.random() * 1000) // lets the last restart settle, and varies the phase of the probes
    return cluster.measureFailure(signal)
  })
}

async function compare(title: string, rounds: number, measure: (cluster: Cluster) => Promise<number>): Promise<void> {
  const samples = clusters.map((): number[] => [])
  for (let round = 0; round < rounds; round++)
    for (const [i, cluster] of clusters.entries()) samples[i]?.push(Math.round(await measure(cluster)))
  const [theirs = 0, ours = 0] = samples.map((values) => summarize(values).median)
  const ranges = samples.map((values) => `${Math.min(...values)}–${Math.max(...values)}`).join(' and ')
  process.stdout.write(`${title}: Consul ${theirs}, hearsay ${ours}, ratio ${(ours / theirs).toFixed(2)} (${ranges})\n`)
}
