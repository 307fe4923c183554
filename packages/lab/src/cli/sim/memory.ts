import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { memoryNeeded } from '../../experiments/scenario/memory-needed.ts'
import type { Scenario } from '../../experiments/scenario/scenario.ts'
import { CliError, EXIT } from '../../../../agent/src/cli/exit-codes.ts'

const MIB = 2 ** 20

/** What a process may take, bytes. */
export interface Room {
  readonly heap: number
  readonly machine: number
}

/**
 * Refuses a scenario that would run out of memory, before it has taken any time. A full trace is not counted.
 * @param field where the number of nodes stands, for the message
 * @throws CliError that says what would fit
 */
export function assertFits(scenario: Scenario, field: string, { heap, machine }: Room = roomHere()): void {
  const needed = memoryNeeded(scenario)
  const room = Math.min(heap, machine)
  if (needed <= room) return
  const neededMiB = Math.ceil(needed / MIB)
  const more = needed <= machine ? `set NODE_OPTIONS=--max-old-space-size=${neededMiB}` : 'take a larger machine'
  const shared = memoryNeeded({ ...scenario, stack: 'swim' }) <= room ? ', or do with "stack: swim"' : ''
  const lack = `${scenario.nodes} nodes need about ${neededMiB} MiB, and there are ${Math.floor(room / MIB)}`
  const fit = `${maxNodes(scenario, room)} nodes would fit`
  throw new CliError(EXIT.usage, `${field}: ${lack}: ${fit}; for all of them ${more}${shared}`)
}

/** By bisection. */
function maxNodes(scenario: Scenario, room: number): number {
  let [fitting, tooMany] = [0, scenario.nodes]
  while (tooMany - fitting > 1) {
    const nodes = (fitting + tooMany) >> 1
    if (memoryNeeded({ ...scenario, nodes }) <= room) fitting = nodes
    else tooMany = nodes
  }
  return fitting
}

function roomHere(): Room {
  const container = process.constrainedMemory() || Number.POSITIVE_INFINITY
  return { heap: getHeapStatistics().heap_size_limit, machine: Math.min(totalmem(), container) }
}
