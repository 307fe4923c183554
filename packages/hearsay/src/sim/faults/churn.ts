import { atLeast, deriveSeed, integer, ln, positive, Rng } from 'hearsay-common'
import type { CrashFault } from './fault.ts'

/** Options for {@link poissonChurn}. Times are in virtual milliseconds. */
export interface ChurnOptions {
  /** The number of nodes. */
  readonly nodes: number
  /** The mean uptime before a crash. Uptimes are exponentially distributed. */
  readonly meanUpMs: number
  /** The mean downtime, also exponentially distributed. */
  readonly meanDownMs: number
  /** The minimum downtime. Default: 0. */
  readonly minDownMs?: number
  /** When churn starts. Default: 0. */
  readonly fromMs?: number
  /** How long churn lasts. All nodes are up again by its end. */
  readonly durationMs: number
}

/**
 * Generates crashes and restarts as an independent Poisson process per node. Each node has its own random stream, so
 * changing the node count does not affect the other nodes.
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

/** One period of uptime in a measured churn trace. */
export interface Session {
  readonly node: number
  readonly joinMs: number
  /** When the node went down. If omitted, it stays up until the end. */
  readonly leaveMs?: number
}

/**
 * Converts measured sessions into crash faults. A node is down outside its sessions; nodes without a session are not
 * affected.
 *
 * @throws {RangeError} If a session is invalid or overlaps another of the same node.
 * @example
 * const schedule = churnFromTrace([{ node: 0, joinMs: 0, leaveMs: 300 }, { node: 0, joinMs: 700 }])
 */
export function churnFromTrace(sessions: readonly Session[]): CrashFault[] {
  const byNode = new Map<number, Session[]>()
  for (const [i, session] of sessions.entries()) {
    integer(session.node, 0, `sessions[${i}].node`)
    atLeast(session.joinMs, 0, `sessions[${i}].joinMs`)
    atLeast(session.leaveMs ?? session.joinMs, session.joinMs, `sessions[${i}].leaveMs`)
    byNode.set(session.node, [...(byNode.get(session.node) ?? []), session])
  }
  const faults = [...byNode.values()].flatMap(absences)
  return faults.sort((a, b) => a.at - b.at || (a.nodes[0] as number) - (b.nodes[0] as number))
}

/** Returns crash faults for the gaps between one node's sessions. */
function absences(sessions: readonly Session[]): CrashFault[] {
  const inOrder = [...sessions].sort((a, b) => a.joinMs - b.joinMs)
  const faults: CrashFault[] = []
  let goneAt = 0
  for (const { node, joinMs, leaveMs = Number.POSITIVE_INFINITY } of inOrder) {
    if (joinMs < goneAt) throw new RangeError(`sessions: the sessions of node ${node} overlap at ${joinMs} ms`)
    if (joinMs > goneAt) faults.push({ kind: 'crash', at: goneAt, durationMs: joinMs - goneAt, nodes: [node] })
    goneAt = leaveMs
  }
  const { node } = inOrder[0] as Session
  return goneAt === Number.POSITIVE_INFINITY ? faults : [...faults, { kind: 'crash', at: goneAt, nodes: [node] }]
}
