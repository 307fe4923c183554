import { missingPeer } from '../../../test/support/peers.ts'
import { summarize } from '../../support/statistics.ts'
import type { Load } from './client-process.ts'
import type { ClientName } from './clients.ts'
import { Deployment, type Measurement, missingProgram, type Topology } from './deployment.ts'

/** A load on a topic. */
export interface Workload {
  readonly topology: Topology
  readonly load: Load
}

/** What to compare hearsay with, and for how long. */
export interface Plan {
  readonly rivals: readonly ClientName[]
  readonly processes: number
  /** Run once by each contestant in turn before the measurements, so that V8 has optimized its code. */
  readonly warmUp: readonly (Workload & { readonly seconds: number })[]
  readonly workloads: readonly Workload[]
  readonly rounds: number
  readonly seconds: number
  readonly signal?: AbortSignal
  readonly progress: (text: string) => unknown
}

/** The measurements of one workload, by contestant and round. hearsay is first. */
export type Results = ReadonlyMap<ClientName, readonly Measurement[]>

/** The metrics, with their units. */
const METRICS: Readonly<Record<keyof Measurement, string>> = {
  cpu: 'CPU per delivery, µs',
  p50: 'median latency, ms',
  p99: 'p99 latency, ms',
}

/** Runs each workload on every contestant. They take turns, so that a change in the machine's load affects them alike. */
export async function* compare(plan: Plan): AsyncGenerator<[Workload, Results]> {
  const { workloads, rounds, signal, progress } = plan
  const deployments = (['hearsay', ...plan.rivals] as const).map((name) => new Deployment(name))
  const topologies = [...new Set(workloads.map(({ topology }) => topology))]
  try {
    for (const deployment of deployments) {
      progress(`starting ${plan.processes} processes with ${deployment.name}`)
      await deployment.start(plan.processes, topologies)
      for (const { topology, load, seconds } of plan.warmUp) await deployment.run(topology, load, seconds)
    }
    for (const workload of workloads) {
      const results = new Map(deployments.map(({ name }) => [name, [] as Measurement[]]))
      for (let round = 1; round <= rounds; round++) {
        progress(`round ${round} of ${rounds}`)
        for (const deployment of deployments) {
          signal?.throwIfAborted()
          results.get(deployment.name)?.push(await deployment.run(workload.topology, workload.load, plan.seconds))
        }
      }
      yield [workload, results]
    }
  } finally {
    await Promise.all(deployments.map((deployment) => deployment[Symbol.asyncDispose]()))
  }
}

/** Formats each contestant's median, and the median and range of hearsay's ratios to it within a round. */
export function describeResults(results: Results, metric: keyof Measurement): string {
  const ours = results.get('hearsay') ?? []
  const lines = [...results].map(([name, theirs]) => {
    const { min, median, max } = summarize(theirs.map((one, round) => (ours[round]?.[metric] ?? 0) / one[metric]))
    const ratio = name === 'hearsay' ? '' : `  hearsay: ${median.toFixed(2)} × (${min.toFixed(2)} to ${max.toFixed(2)})`
    const figure = Number(summarize(theirs.map((one) => one[metric])).median.toPrecision(3))
    return `    ${name.padEnd(18)} ${String(figure).padStart(6)}${ratio}\n`
  })
  return `  ${METRICS[metric]}\n${lines.join('')}`
}

/** Returns the rivals that can run here, and reports why each of the others cannot. */
export function installed(rivals: readonly ClientName[], onSkip: (reason: string) => unknown): ClientName[] {
  return rivals.filter((name) => {
    const missing = missingProgram(name)
    if (missing !== undefined) onSkip(missingPeer(missing))
    return missing === undefined
  })
}

/** Parses the values of a command-line option. */
export function integers(name: string, texts: readonly string[], min: number, max: number): number[] {
  const bad = texts.find((text) => !/^\d+$/.test(text) || Number(text) < min || Number(text) > max)
  if (bad !== undefined) throw new Error(`--${name} must be an integer from ${min} to ${max}, got ${bad}`)
  return texts.map(Number)
}
