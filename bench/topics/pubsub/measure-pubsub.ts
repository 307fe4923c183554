import { fileURLToPath } from 'node:url'
import { ForkedProcess } from '../../support/forked-process.ts'
import type { ContestantName } from './contestant.ts'
import type { Load } from './load.ts'
import { type LoadStats, Trial } from './trial.ts'

/** The contestants and the size of a pub/sub benchmark. */
export interface PubSubPlan {
  readonly contestants: readonly ContestantName[]
  readonly nodes: number
  /** Message sizes, in bytes. */
  readonly sizes: readonly number[]
  readonly rounds: number
  /** The duration of each load. */
  readonly seconds: number
  /** Messages per second while latency is measured. */
  readonly perSecond: number
  /** The number of messages in flight at full speed. */
  readonly inFlight: number
  /**
   * Whether each contestant runs in its own process, which requires compiled code. Costs are only meaningful if it
   * does.
   */
  readonly isolated: boolean
  readonly progress: (text: string) => unknown
  readonly signal?: AbortSignal
}

/** The size of a full run. */
export const PUBSUB_PLAN: Omit<PubSubPlan, 'contestants' | 'progress' | 'signal'> = {
  nodes: 20,
  sizes: [100, 1024],
  rounds: 8,
  seconds: 4,
  perSecond: 10, // a higher rate would saturate GossipSub and measure queueing delay
  inFlight: 32,
  isolated: true,
}

/** `steady`: a fixed rate. `full`: as fast as the contestant can go. `death`: a fixed rate while one node crashes. */
export type LoadKind = 'steady' | 'full' | 'death'

/** The results of one contestant under one load, per round. */
export interface PubSubRow {
  readonly contestant: ContestantName
  readonly kind: LoadKind
  readonly bytes: number
  readonly rounds: readonly LoadStats[]
}

/** The node that crashes. Any node would do; this one is the seed that the others joined. */
const VICTIM = 0

interface RunningTrial {
  run(load: Load): Promise<LoadStats>
  close(): Promise<void>
}

/**
 * Runs the same loads on every contestant, in short interleaved rounds so that background load affects them equally.
 */
export async function measurePubSub(plan: PubSubPlan): Promise<PubSubRow[]> {
  const trials = new Map<ContestantName, RunningTrial>()
  try {
    for (const name of plan.contestants) {
      plan.progress(`starting ${plan.nodes} nodes of ${name}`)
      trials.set(name, await startTrial(name, plan))
    }
    // The steady load runs first, because its figures are most meaningful while few messages are retained.
    const steady = await measureRounds(plan, trials, 'steady')
    const full = await measureRounds(plan, trials, 'full')
    return [...steady, ...full, ...(await measureDeaths(plan, trials))]
  } finally {
    await Promise.all([...trials.values()].map((trial) => trial.close()))
  }
}

/** Starts the nodes of one contestant. */
export async function startTrial(
  name: ContestantName,
  { nodes, isolated }: Pick<PubSubPlan, 'nodes' | 'isolated'>,
): Promise<RunningTrial> {
  if (isolated) {
    const script = fileURLToPath(new URL('./trial-process.js', import.meta.url))
    const forked = new ForkedProcess<Load, LoadStats>(script, [name, String(nodes)])
    return { run: (load) => forked.request(load), close: () => forked.close() }
  }
  const trial = await Trial.start(name, nodes)
  return { run: (load) => trial.run(load), close: () => trial[Symbol.asyncDispose]() }
}

/** Returns one row per message size and contestant. An extra warm-up round lets GossipSub's mesh and the JIT settle. */
async function measureRounds(
  plan: PubSubPlan,
  trials: ReadonlyMap<ContestantName, RunningTrial>,
  kind: 'steady' | 'full',
): Promise<PubSubRow[]> {
  const { sizes, rounds, seconds, perSecond, inFlight } = plan
  const pace = kind === 'steady' ? { perSecond } : { inFlight }
  const rows = sizes.flatMap((bytes) =>
    [...trials.keys()].map((contestant) => ({ contestant, kind, bytes, rounds: [] as LoadStats[] })),
  )
  for (let round = 0; round <= rounds; round++) {
    plan.progress(
      kind === 'steady' ? `steady rate, round ${round} of ${rounds}` : `full speed, round ${round} of ${rounds}`,
    )
    for (const row of rows) {
      plan.signal?.throwIfAborted()
      const figures = await trials.get(row.contestant)?.run({ bytes: row.bytes, seconds, pace })
      if (figures !== undefined && round > 0) row.rounds.push(figures)
    }
  }
  return rows
}

async function measureDeaths(
  { progress, sizes: [bytes = 0], seconds, perSecond }: PubSubPlan,
  trials: ReadonlyMap<ContestantName, RunningTrial>,
): Promise<PubSubRow[]> {
  const rows: PubSubRow[] = []
  for (const [contestant, trial] of trials) {
    progress(`crashing a node of ${contestant}`)
    const figures = await trial.run({ bytes, seconds: 2 * seconds, pace: { perSecond }, crashNode: VICTIM })
    rows.push({ contestant, kind: 'death', bytes, rounds: [figures] })
  }
  return rows
}
