import { type Fault, swimOptions } from 'hearsay/unstable'
import type { Scenario } from './scenario.ts'

/** Covers the program, the recorded member events and the young generation. */
const BASE_BYTES = 100 * 2 ** 20
/**
 * Memory per default node and per pair of them, which peaks while all members join. Measured with 100 and 200 nodes:
 * 350 kB and 1,470 bytes. The rest is headroom for the garbage collector.
 */
const NODE_BYTES = 400_000
const PAIR_BYTES = 1600
/**
 * Memory per node with shared member tables: the node itself, its state for each member it has probed, and a suspicion
 * with timers and updates for each member affected by a fault. Measured with 500 to 3,000 nodes (idle, and with
 * crashes, pauses and a partition), the actual usage was at most 70 % of this.
 */
const SHARED_TABLE_COSTS = { nodeBytes: 8000, probedBytes: 80, affectedBytes: 700 }

/** Returns an upper bound on a scenario's heap usage in bytes, excluding a full trace. It increases with `nodes`. */
export function memoryNeeded({ stack, nodes, durationMs, swim, faults }: Scenario): number {
  if (stack === 'node') return BASE_BYTES + nodes * (NODE_BYTES + PAIR_BYTES * nodes)
  const probed = Math.min(nodes, durationMs / swimOptions('lan', swim).probeIntervalMs)
  const affected = Math.min(nodes, affectedBy(faults))
  return (
    BASE_BYTES +
    nodes *
      (SHARED_TABLE_COSTS.nodeBytes +
        SHARED_TABLE_COSTS.probedBytes * probed +
        SHARED_TABLE_COSTS.affectedBytes * affected)
  )
}

/** Returns how many members the faults could cause to be suspected. */
function affectedBy(faults: readonly Fault[]): number {
  const named = faults.filter(({ kind }) => kind !== 'heal').map(namedIn)
  return named.includes(undefined) ? Number.POSITIVE_INFINITY : new Set(named.flat()).size
}

/** Returns the nodes that a fault names, or `undefined` if it applies to all nodes. */
function namedIn(fault: Fault): readonly number[] | undefined {
  if ('groups' in fault) return fault.groups.flat()
  if ('nodes' in fault) return fault.nodes
  const { from, to } = fault as { from?: readonly number[]; to?: readonly number[] }
  return from && to && [...from, ...to]
}
