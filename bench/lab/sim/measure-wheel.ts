import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TimingWheel } from 'hearsay-common'
import { inProject } from '../../../test/support/project.ts'
import { summarize } from '../../support/statistics.ts'

/** The result of one run of an event queue. */
export interface QueueStats {
  /** A checksum of the order in which entries were dequeued. */
  readonly checksum: number
  /** CPU time per dequeue and enqueue, in nanoseconds. */
  readonly ns: number
}

/** Median costs of the timing wheel and of `std::priority_queue` with the same number of pending entries. */
export interface WheelStats {
  readonly pending: number
  readonly operations: number
  readonly wheelNs: number
  /** Absent if there is no C++ compiler. */
  readonly priorityQueueNs?: number
  /** Whether all runs dequeued the entries in the same order. */
  readonly isSameOrder: boolean
}

/** Runs the hold model of reference.cpp on the timing wheel. */
function holdOnWheel(pending: number, operations: number): QueueStats {
  const delays = new Delays()
  const wheel = new TimingWheel(1024)
  for (let i = 0; i < pending; i++) wheel.schedule(delays.next(), i, 0, i)
  const started = process.cpuUsage()
  let checksum = 0
  for (let left = operations; left > 0; left -= CHUNK) {
    checksum = hold(wheel, delays, Math.min(left, CHUNK), checksum)
  }
  const { user, system } = process.cpuUsage(started)
  return { checksum: checksum >>> 0, ns: ((user + system) * 1000) / operations }
}

/** Operations per call. A single long loop would stay in half-optimized code (on-stack replacement). */
const CHUNK = 16_384

function hold(wheel: TimingWheel, delays: Delays, operations: number, before: number): number {
  let checksum = before
  for (let i = 0; i < operations; i++) {
    const entry = wheel.pop(Number.POSITIVE_INFINITY)
    const at = wheel.atOf(entry)
    const owner = wheel.ownerOf(entry)
    checksum = (Math.imul(checksum, 31) + (at | 0) + owner) | 0
    wheel.schedule(at + delays.next(), owner, 0, wheel.keyOf(entry))
  }
  return checksum
}

/**
 * Generates delays in microseconds: half are message latencies, the rest gossip, probe and timeout timers. Uses
 * xorshift (Marsaglia, 2003).
 */
class Delays {
  #state = 0x9e3779b9 | 0

  next(): number {
    let word = this.#state
    word ^= word << 13
    word ^= word >>> 17
    word ^= word << 5
    this.#state = word
    const fine = (word >>> 3) % 1000
    const kind = word & 7
    if (kind > 3) return 500 + fine
    if (kind === 0) return 200_000 + fine
    return (kind === 1 ? 500_000 : 1_000_000) + fine
  }
}

/** Measures both queues in interleaved rounds, so that background load affects them equally. */
export function measureWheel(pending: number, operations: number, rounds: number): WheelStats {
  const reference = compileReference()
  const ours: QueueStats[] = []
  const theirs: QueueStats[] = []
  holdOnWheel(Math.min(pending, 10_000), 200_000) // warms up the JIT compiler
  for (let round = 0; round < rounds; round++) {
    ours.push(holdOnWheel(pending, operations))
    if (reference !== undefined) theirs.push(reference.run(pending, operations))
  }
  reference?.remove()
  return {
    pending,
    operations,
    wheelNs: summarize(ours.map(({ ns }) => ns)).median,
    ...(theirs.length === 0 ? {} : { priorityQueueNs: summarize(theirs.map(({ ns }) => ns)).median }),
    isSameOrder: new Set([...ours, ...theirs].map(({ checksum }) => checksum)).size === 1,
  }
}

interface Reference {
  run(pending: number, operations: number): QueueStats
  remove(): void
}

/** Compiles the C++ reference. Returns undefined if g++ is not installed. */
function compileReference(): Reference | undefined {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-bench-'))
  const program = join(folder, 'reference')
  const remove = (): void => rmSync(folder, { recursive: true, force: true })
  const compiled = spawnSync('g++', ['-O3', '-march=native', '-o', program, inProject('bench/lab/sim/reference.cpp')])
  if (compiled.status !== 0) {
    remove()
    return undefined
  }
  return { run: (pending, operations) => runReference(program, pending, operations), remove }
}

function runReference(program: string, pending: number, operations: number): QueueStats {
  const { stdout } = spawnSync(program, [String(pending), String(operations)], { encoding: 'utf8' })
  const [checksum = Number.NaN, ns = Number.NaN] = stdout.split(' ').map(Number)
  return { checksum, ns }
}
