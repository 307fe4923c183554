import { atLeast, deriveSeed, integer, ln, positive, Rng } from 'hearsay-common'
import type { CrashFault } from './fault.ts'

/** Options for {@link poissonChurn}. Times are in virtual milliseconds. */
export interface ChurnOptions {
  /** The number of nodes. */
  readonly nodes: number
  /** The mean uptime before a crash. Uptimes are exponentially distributed. */
  readonly meanUpMs: number
  /** The mean downtime after a crash. Downtimes are exponentially distributed. */
  readonly meanDownMs: number
  /** The minimum downtime. Default: 0. */
  readonly minDownMs?: number
  /** When churn starts. Default: 0. */
  readonly fromMs?: number
  /** How long the churn lasts. By the end of this time, all nodes are up again. */
  readonly durationMs: number
}

/**
 * Generates random crashes and restarts, as an independent Poisson process per node. Adding or removing nodes does not
 * change the crashes of the other nodes.
 *
 * @throws {RangeError} If an option is invalid.
 * @example
 * const schedule = poissonChurn(1, { nodes: 20, meanUpMs: 60_000, meanDownMs: 10_000, durationMs: 600_000 })
 */
export function poissonChurn(seed: number, options: ChurnOptions): CrashFault[] {
  const nodes = integer(options.nodes, 0, 'nodes')
  positive(options.meanUpMs, 'meanUpMs')
  positive(options.meanDownMs, 'meanDownMs')
  positive(options.durationMs, 'durationMs')
  atLeast(options.minDownMs ?? 0, 0, 'minDownMs')
  atLeast(options.fromMs ?? 0, 0, 'fromMs')
  const faults = Array.from({ length: nodes }, (_, node) => churnOfNode(seed, node, options))
  return faults.flat().sort((a, b) => a.at - b.at)
}

function churnOfNode(seed: number, node: number, options: ChurnOptions): CrashFault[] {
  const { fromMs = 0, minDownMs = 0, meanUpMs, meanDownMs } = options
  const rng = new Rng(deriveSeed(seed, node))
  const until = fromMs + options.durationMs
  const faults: CrashFault[] = []
  let at = fromMs + exponential(rng, meanUpMs)
  while (at + minDownMs < until) {
    const durationMs = Math.min(until - at, Math.max(minDownMs, exponential(rng, meanDownMs)))
    faults.push({ kind: 'crash', at, durationMs, nodes: [node] })
    at += durationMs + exponential(rng, meanUpMs)
  }
  return faults
}

/** Samples an exponential duration in whole milliseconds, at least 1. */
function exponential(rng: Rng, mean: number): number {
  return Math.max(1, Math.round(-mean * ln((rng.next() + 0.5) / 0x100000000)))
}
