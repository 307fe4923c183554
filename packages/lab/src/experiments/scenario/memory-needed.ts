import { swimOptions } from '../../../../hearsay/src/protocols/membership/swim/options.ts'
import type { Fault } from '../../../../hearsay/src/sim/index.ts'
import type { Scenario } from './scenario.ts'

/** The program itself, the facts that it keeps, and room for young objects. */
const BASE_BYTES = 100 * 2 ** 20
/**
 * Every member knows every other one, and has that to tell while all join. Measured with 200 and 500 nodes: up to 960 bytes
 * then, 310 to 420 later. The rest is room for the collector.
 */
const PAIR_BYTES = 1300
/**
 * Where tables are shared: a node itself; what it notes of each member that it has probed; and, of each member that a fault
 * strikes, a suspicion with its timers and its news. Measured with 500 to 3,000 nodes at rest, with crashes,
 * pauses and a partition: at most seven tenths of this.
 */
const SHARING = { nodeBytes: 8000, probedBytes: 80, struckBytes: 700 }

/** Bytes of heap that a scenario takes at most, without a full trace; it grows with `nodes`. */
export function memoryNeeded({ stack, nodes, durationMs, swim, faults }: Scenario): number {
  if (stack === 'serf') return BASE_BYTES + PAIR_BYTES * nodes * nodes
  const probed = Math.min(nodes, durationMs / swimOptions('lan', swim).probeIntervalMs)
  const struck = Math.min(nodes, struckBy(faults))
  return BASE_BYTES + nodes * (SHARING.nodeBytes + SHARING.probedBytes * probed + SHARING.struckBytes * struck)
}

/** How many members the faults may bring under suspicion. */
function struckBy(faults: readonly Fault[]): number {
  const named = faults.filter(({ kind }) => kind !== 'heal').map(namedIn)
  return named.includes(undefined) ? Number.POSITIVE_INFINITY : new Set(named.flat()).size
}

/** @returns undefined for everybody */
function namedIn(fault: Fault): readonly number[] | undefined {
  if ('groups' in fault) return fault.groups.flat()
  if ('nodes' in fault) return fault.nodes
  const { from, to } = fault as { from?: readonly number[]; to?: readonly number[] }
  return from && to && [...from, ...to]
}
