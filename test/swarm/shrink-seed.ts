import {
  type ReplayFile,
  checkTunables,
  type Json,
  createReplayFile,
  parseReplayFile,
  type ShrinkResult,
  stringifyReplayFile,
} from '../../packages/hearsay/src/sim/index.ts'
import { shrinkAsync } from '../../packages/lab/src/experiments/scenario/shrink-scenario.ts'
import { HEAL_TIMEOUT_MS } from './heal.ts'
import { TUNABLES } from './tunables.ts'
import { type Plan, planOf } from './plan.ts'
import { runSeed, type SeedOptions, type SeedOutcome } from './run-seed.ts'

/** A minimized failing run. */
export interface ShrunkSeed {
  readonly shrunk: ShrinkResult
  readonly replayFile: ReplayFile
  /** The command that replays the minimized run. */
  readonly command: string
}

/** Options for {@link shrinkSeed}. */
export interface ShrinkSeedOptions extends SeedOptions {
  readonly fingerprint: string
  /** The commit to record in the replay file. */
  readonly commit: string
  readonly maxRuns?: number
}

const MIN_NODES = 3
/** The limit for replay files, well above what any seed generates. Memory grows quadratically with the node count. */
const MAX_NODES = 1000

/** Minimizes a failing run: fewer and shorter faults, fewer nodes and fewer overridden settings. */
export async function shrinkSeed(seed: number, options: ShrinkSeedOptions): Promise<ShrunkSeed> {
  const { fingerprint, commit, maxRuns = 300, ...own } = options
  const plan = own.plan ?? planOf(seed)
  const shrunk = await shrinkAsync(plan, { fingerprint, maxRuns, minNodes: MIN_NODES }, (candidate) =>
    runSeed(seed, { ...own, plan: { ...plan, ...candidate } }),
  )
  const { schedule, nodes, tunables = {}, traceHash } = shrunk
  const replayFile = createReplayFile({
    commit,
    seed,
    options: replayOptions({ ...plan, nodes, tunables }, own),
    schedule,
    fingerprint,
    traceHash,
  })
  return { shrunk, replayFile, command: `HEARSAY_REPLAY='${stringifyReplayFile(replayFile)}' npm run verify -- swarm` }
}

function replayOptions(plan: Plan, own: SeedOptions): { readonly [key: string]: Json } {
  const { nodes, durationMs, loss, heartbeats, tunables } = plan
  const { injectBug = false, healTimeoutMs = HEAL_TIMEOUT_MS } = own
  return { nodes, durationMs, loss, heartbeats, tunables, injectBug, healTimeoutMs }
}

/**
 * Replays a run from a replay file.
 * @throws {RangeError} Naming the field, if the file is not a valid swarm replay.
 */
export async function replaySwarmRun(
  text: string,
  inspect?: SeedOptions['inspect'],
): Promise<{ readonly replayFile: ReplayFile; readonly outcome: SeedOutcome }> {
  const replayFile = parseReplayFile(text)
  const number = (field: string): number => typed(replayFile, field, 'number')
  const flag = (field: string): boolean => typed(replayFile, field, 'boolean')
  const plan: Plan = {
    nodes: nodesOf(number('nodes')),
    durationMs: number('durationMs'),
    loss: number('loss'),
    wire: true,
    heartbeats: flag('heartbeats'),
    tunables: checkTunables(replayFile.options['tunables'], TUNABLES, 'options.tunables'),
    schedule: replayFile.schedule,
  }
  const options = { plan, injectBug: flag('injectBug'), healTimeoutMs: number('healTimeoutMs') }
  const watched = inspect === undefined ? options : { ...options, inspect }
  return { replayFile, outcome: await runSeed(replayFile.seed, watched) }
}

function nodesOf(nodes: number): number {
  if (Number.isInteger(nodes) && nodes >= 1 && nodes <= MAX_NODES) return nodes
  throw new RangeError(`options.nodes: ${nodes} is not an integer from 1 to ${MAX_NODES}`)
}

function typed<T extends 'number' | 'boolean'>(
  replayFile: ReplayFile,
  field: string,
  type: T,
): T extends 'number' ? number : boolean {
  const value = replayFile.options[field]
  if (typeof value !== type) throw new RangeError(`options.${field}: ${JSON.stringify(value)} is not a ${type}`)
  return value as T extends 'number' ? number : boolean
}
