import { randomInt } from 'hearsay-common'
import type { Replication } from '../../../packages/hearsay/src/features/sharded-map/protocol/replication.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { layoutOf } from '../../simulation/deployments/layout.ts'
import { runLayout } from '../../simulation/deployments/run.ts'
import type { Checker } from '../../simulation/whole-node/history.ts'
import { pick, randomStream, SECOND, shardingPlanOf } from '../../simulation/whole-node/plan.ts'
import { runPlan } from '../../simulation/whole-node/run.ts'
import { MAP_RUN_CHECKERS } from '../../simulation/whole-node/sharding/map-checkers.ts'
import type { RunOutcome } from '../../support/seed.ts'
import { mapViolations } from './checker.ts'
import { type DiskWorld, runDisks } from './disks.ts'
import { type Fault, MapHistory, type MapSetup } from './history.ts'
import { instrumented } from './instruments.ts'
import { runPartitions } from './partitions.ts'
import { runScaleDown } from './scale-downs.ts'
import { mapPlugins, MapWorkload } from './workload.ts'

/** The result of a run. */
export interface Outcome extends RunOutcome {
  readonly world:
    | 'whole-node'
    | 'deployments'
    | 'kills'
    | 'partitions'
    | 'tie-breaker'
    | 'one host'
    | 'hosts'
    | 'storms'
    | 'scale-downs'
  readonly setup: MapSetup
  readonly operations: number
  /** The states and transitions of the protocol that the run has reached. */
  readonly states: readonly string[]
}

const CYCLE = ['kills', 'partitions', 'tie-breaker', 'whole-node', 'partitions'] as const
/** Consecutive seeds cycle through these. A run of `deployments` costs as much as ten of the others. */
const WORLDS: readonly Outcome['world'][] = [...CYCLE, ...CYCLE, ...CYCLE, 'deployments', ...CYCLE.slice(1)]

/** Runs one seed in its world. The even seeds have data directories. The same seed always gives the same outcome. */
export async function runSeed(seed: number): Promise<Outcome> {
  const [outcome, states] = await instrumented(Math.ceil(seed / 2), () =>
    seed % 2 === 0 ? runWithDisks(seed / 2) : seed % 40 === 39 ? runFull((seed + 1) / 40) : runWorld((seed + 1) / 2),
  )
  return { ...outcome, states }
}

/** One run in five chooses availability. The others have the default settings. */
function requiresQuorum(seed: number): boolean {
  return randomInt(randomStream(seed, 'quorum'), 5) > 0
}

async function runFull(seed: number): Promise<Omit<Outcome, 'states'>> {
  const [outcome, operations] = await runScaleDown(seed)
  return { ...outcome, world: 'scale-downs', setup: { backups: 1, requireQuorum: false }, operations }
}

/** Runs one seed in the world `storms`, whose map has the default settings. */
export async function runStorm(seed: number): Promise<Outcome> {
  const [outcome, states] = await instrumented(seed, () => runWithDisks(seed, 'storms'))
  return { ...outcome, states }
}

async function runWithDisks(
  seed: number,
  world = (['one host', 'storms', 'hosts', 'storms'] as const)[seed % 4] as DiskWorld,
): Promise<Omit<Outcome, 'states'>> {
  const backups = pick(world === 'one host' ? [0, 1, 1, 2] : [1, 1, 2], randomStream(seed, 'map'))
  const setup = { backups, requireQuorum: world === 'storms' || requiresQuorum(seed), hasDisks: true }
  const [outcome, operations] = await runDisks(seed, setup, world)
  const failure = outcome.failure && `${world} ${JSON.stringify(setup)}: ${outcome.failure}`
  return { ...outcome, world, setup, operations, failure }
}

async function runWorld(seed: number): Promise<Omit<Outcome, 'states'>> {
  const random = randomStream(seed, 'map')
  const world = WORLDS[seed % WORLDS.length] as Outcome['world']
  const plan = shardingPlanOf(seed, random)
  const setup: MapSetup = {
    backups: pick([1, 1, 1, 2], random),
    requireQuorum: world === 'tie-breaker' || requiresQuorum(seed),
  }
  const label = ({ failure, nodes, faults, traceHash }: RunOutcome, operations: number): Omit<Outcome, 'states'> => ({
    world,
    setup,
    operations,
    nodes,
    faults,
    traceHash,
    failure: failure && `${world} ${JSON.stringify(setup)}: ${failure}`,
  })
  if (world === 'partitions') return label(...(await runPartitions(seed, setup, pick([5, 5, 6, 7], random))))
  if (world === 'tie-breaker') return label(...(await runPartitions(seed, setup, 3)))
  if (world === 'kills') return label(...(await runKills(seed, setup)))
  if (world === 'deployments') {
    const outcome = await runLayout({ ...layoutOf(Math.floor(seed / WORLDS.length)), map: setup })
    return label(outcome, outcome.mapOperations)
  }
  let operations = 0
  const counter: Checker = {
    name: 'counts the operations',
    violations: ({ map }) => ((operations = (map as MapHistory).operations.length), []),
  }
  const checkers = [...MAP_RUN_CHECKERS, counter]
  const outcome = await runPlan(
    { ...plan, hasQuorum: setup.requireQuorum, map: setup, isStrict: seed % 16 === 0 },
    {},
    checkers,
  )
  return label(outcome, operations)
}

/**
 * Kills each of three busy members in turn, the instant that the previous one's successor is ready. New members then leave
 * while they are still taking their keys over, as in a deploy that is canceled. The last of them also loses a member
 * from which it is fetching keys.
 */
export async function runKills(seed: number, setup: MapSetup): Promise<[RunOutcome, operations: number]> {
  const random = randomStream(seed, 'kills')
  const net = virtualNetwork({ seed, latency: 20, jitterMs: 10, plugins: mapPlugins(), checkInvariants: true })
  const history = new MapHistory(setup)
  const faults: Fault[] = []
  const members: { readonly node: (typeof net.nodes)[number]; readonly workload: MapWorkload }[] = []
  const start = async (): Promise<MapWorkload> => {
    const join = members.filter(({ node }) => !node.isClosed).map(({ node }) => node.address)
    const node = await net.createNode({ join })
    const workload = new MapWorkload(node, history, members.length, () => net.now)
    members.push({ node, workload })
    return workload
  }
  const ready = ({ handle }: MapWorkload): Promise<void> => handle.ready({ timeoutMs: Infinity })
  const play = async (): Promise<void> => {
    await Promise.all([await start(), await start(), await start()].map(ready))
    const stop = net.setInterval(() => {
      for (const { node, workload } of members) if (!node.isClosed) void workload.act(random, 2)
    }, 100)
    await net.sleep(SECOND + randomInt(random, 100))
    for (let client = 0; client < 6; client++) {
      const { node, workload } = members[client] as (typeof members)[number]
      const from = net.now
      workload.onKilled()
      net.crash(node)
      const survivor = (members[client + 1] as (typeof members)[number]).node
      net.setTimeout(() => survivor.isClosed || net.resetConnections(survivor), randomInt(random, 500)) // it loses batches
      await ready(await start())
      faults.push({ kind: 'crash', client, from, to: from }, { kind: 'reset', from, to: net.now })
    }
    for (let count = 0; count < 3; count++) {
      await start()
      const { node, workload } = members.at(-1) as (typeof members)[number]
      await net.sleep(randomInt(random, 600))
      await workload.leave(() => node.leave())
    }
    await net.sleep(2 * SECOND)
    const late = await start()
    const { node: lateNode } = members.at(-1) as (typeof members)[number]
    const source = members[6] as (typeof members)[number]
    const { shards } = (late.handle as unknown as { holder: { shards: Replication } }).holder
    while (![...shards.local].some(({ state }) => state === 'fetching') && shards.status.settled === undefined)
      await net.sleep(2)
    const from = net.now
    source.workload.onKilled()
    net.crash(source.node)
    await late.leave(() => lateNode.leave())
    await net.sleep(2 * SECOND)
    faults.push({ kind: 'crash', client: 6, from, to: from }, { kind: 'reset', from, to: net.now })
    stop()
    await net.sleep(2 * SECOND)
  }
  const stall = await net
    .settle(play(), 120 * SECOND)
    .catch((error: unknown) => `a member was not ready: ${String(error)}`)
  const [failure = stall ?? undefined] = mapViolations(history, faults, net.now)
  return [{ nodes: members.length, faults: 7, traceHash: net.traceHash, failure }, history.operations.length]
}
