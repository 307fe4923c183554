import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { CliError, EXIT } from '../exit-codes.ts'

const MIB = 2 ** 20
/** The program itself, the facts that it keeps, and room for young objects. */
const BASE_BYTES = 100 * MIB
/**
 * Every member knows every other one, and has that to tell while all join. Measured with 200 and 500 nodes: up to 960 bytes
 * then, 310 to 420 later. The rest is room for the collector.
 */
const PAIR_BYTES = 1300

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
export function assertFits(nodes: number, field: string, { heap, machine }: Room = roomHere()): void {
  const needed = BASE_BYTES + PAIR_BYTES * nodes * nodes
  const room = Math.min(heap, machine)
  if (needed <= room) return
  const neededMiB = Math.ceil(needed / MIB)
  const most = Math.floor(Math.sqrt(Math.max(0, room - BASE_BYTES) / PAIR_BYTES))
  const more = needed <= machine ? `set NODE_OPTIONS=--max-old-space-size=${neededMiB}` : 'take a larger machine'
  const lack = `${nodes} nodes need about ${neededMiB} MiB, and there are ${Math.floor(room / MIB)}`
  throw new CliError(EXIT.usage, `${field}: ${lack}: ${most} nodes would fit; for all of them ${more}`)
}

function roomHere(): Room {
  const container = process.constrainedMemory() || Number.POSITIVE_INFINITY
  return { heap: getHeapStatistics().heap_size_limit, machine: Math.min(totalmem(), container) }
}
