import { Rng } from 'hearsay-common'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { heapInUse } from '../../support/heap.ts'
import { Application, probeFeatures } from './application.ts'
import { Fuzzer, type Target } from './fuzzer.ts'
import { type Boundary, boundariesOf } from './numeric-fields.ts'
import { PLANTED_BUGS } from './planted-bug.ts'
import { eventually, settle, socketWorld, virtualWorld, type World } from './world.ts'

/** One run of the fuzzer against a new cluster. */
export interface CampaignPlan {
  /** A regular expression for the types of message to fuzz, such as `^swim\.`. */
  readonly types: string
  readonly seed: number
  readonly network: 'virtual' | 'sockets'
  /** The rounds of application traffic in which variants are sent ahead of real messages. */
  readonly liveRounds: number
  /** How many boundary values each field gets on each route. Default: all. */
  readonly valuesPerField?: number
  /** Runs the virtual network in strict mode. */
  readonly isStrict?: boolean
  /** Adds a faulty protocol to every node, to show that the campaign can fail. */
  readonly hasPlantedBugs?: boolean
}

/** The coverage and the findings of a campaign. */
export interface CampaignResult {
  /** The number of numeric fields by type of message. */
  readonly fields: Readonly<Record<string, number>>
  /** The number of fields that are inside a byte string of their message. */
  readonly nestedFields: number
  /** The types of message that no node sent, and that were derived from their codecs. */
  readonly invented: readonly string[]
  readonly inputs: number
  readonly liveInputs: number
  /** The most memory that was in use, beyond that of the idle cluster, and what remained after the recovery. */
  readonly peakBytes: number
  readonly retainedBytes: number
  /** The packets and streams per second that each honest node sends while idle. */
  readonly idleBefore: number
  readonly idleAfter: number
  readonly problems: readonly string[]
}

/** The inputs that are sent at one instant. Each input of the transport opens a socket, and replaces the previous one. */
const BATCH = 16
const ROUND_MS = 400
/** How long the cluster may take to recover, and how long its traffic is measured. */
const RECOVERY_MS = 300_000
const IDLE_MS = 30_000
/** Drops which mean that an input did not reach the decoder of its protocol. */
const UNDELIVERED = ['ERR_NOT_A_MEMBER', 'ERR_OVERLOADED', 'ERR_REPLAYED', 'ERR_PROTOCOL_MISMATCH'] as const

/** Starts a cluster, learns its traffic, fuzzes it, stops the fuzzer, and checks that the cluster recovers fully. */
export async function runCampaign(plan: CampaignPlan, progress: (text: string) => void): Promise<CampaignResult> {
  const world =
    plan.network === 'virtual'
      ? virtualWorld(plan.seed, plan.hasPlantedBugs === true ? [PLANTED_BUGS] : [], plan.isStrict)
      : socketWorld()
  using fuzzer = new Fuzzer(plan.seed)
  const problems = new Set<string>()
  const onUncaught = (error: unknown): void =>
    void problems.add(`uncaught after ${fuzzer.lastInput}: ${describe(error)}`)
  process.on('uncaughtException', onUncaught)
  try {
    return await fuzz(world, fuzzer, plan, problems, progress)
  } finally {
    await world.close()
    process.off('uncaughtException', onUncaught)
  }
}

async function fuzz(
  world: World,
  fuzzer: Fuzzer,
  plan: CampaignPlan,
  problems: Set<string>,
  progress: (text: string) => void,
): Promise<CampaignResult> {
  const honest = await startCluster(world, fuzzer)
  const [victim, witness] = honest as [Application, Application]
  const all = [fuzzer.member, ...honest]
  const selection = new RegExp(plan.types)
  const targets = fuzzer.targets(selection, victim, witness)
  const fields: Record<string, number> = {}
  for (const { template } of targets) fields[template.type] = (fields[template.type] ?? 0) + 1
  // on real sockets, timing decides whether the rarer messages occur
  for (const type of plan.network === 'virtual' ? fuzzer.expectedTypes : [])
    if (selection.test(type) && fields[type] === undefined) problems.add(`${type} was not fuzzed`)
  const idleBefore = await idleRate(world, honest)
  const idleBytes = heapInUse()
  let peakBytes = 0
  const observe = (): void => {
    for (const { warnings } of all)
      for (const { cause } of warnings.splice(0))
        problems.add(`exception after ${fuzzer.lastInput}: ${describe(cause)}`)
  }

  const inputs = shuffled(
    targets.flatMap((target) => inputsFor(target, plan)),
    new Rng(plan.seed),
  )
  const batch = selection.test('transport.') ? 1 : BATCH
  const roundEvery = Math.ceil(inputs.length / batch / plan.liveRounds)
  const undelivered = (): number =>
    sum(honest.flatMap(({ node }) => UNDELIVERED.map((code) => node.stats().dropped[code] ?? 0)))
  const undeliveredBefore = undelivered()
  fuzzer.isLive = (type) => selection.test(type)
  for (let step = 0; step * batch < inputs.length; step++) {
    for (const { target, value, route } of inputs.slice(step * batch, (step + 1) * batch))
      fuzzer.send(target, value, route)
    await world.advance(10 * world.pace)
    observe()
    if (step % roundEvery !== 0) continue
    progress(`${step * batch} of ${inputs.length} inputs`)
    await work(world, all)
    if (step % (8 * roundEvery) === 0) peakBytes = Math.max(peakBytes, heapInUse() - idleBytes)
  }
  await world.advance(6000 * world.pace) // messages from an unknown sender are dropped after 5 s
  peakBytes = Math.max(peakBytes, heapInUse() - idleBytes)
  const isMembership = ['swim.', 'serf.', 'transport.'].some((type) => selection.test(type))
  if (!isMembership && undelivered() > undeliveredBefore) problems.add('some inputs did not reach their protocol')

  if (fuzzer.member.node.isClosed) problems.add('the fuzzer was closed before it had sent all inputs')
  progress('recovering')
  fuzzer.isLive = () => false
  world.crash(fuzzer.member.node)
  await eventually(world, RECOVERY_MS, () => membershipProblems(honest).length === 0)
  await world.advance(120_000 * world.pace)
  for (const problem of await probeFeatures(world, honest, 'recovered')) problems.add(problem)
  await world.advance(30_000 * world.pace)
  const dropped = (): string => JSON.stringify(honest.map(({ node }) => node.stats().dropped))
  const droppedBefore = dropped()
  const idleAfter = await idleRate(world, honest)
  if (dropped() !== droppedBefore) problems.add(`honest traffic is still dropped: ${droppedBefore}, then ${dropped()}`)
  if (idleAfter > 1.5 * idleBefore) problems.add(`idle traffic rose from ${idleBefore} to ${idleAfter} packets/s`)
  for (const problem of membershipProblems(honest)) problems.add(problem)
  observe()
  const exceptions = sum(all.map(({ node }) => node.stats().dropped['ERR_INTERNAL'] ?? 0))
  if (exceptions > 0) problems.add(`${exceptions} exceptions in protocols and plugins`)
  else for (const error of world.errors) problems.add(`exception: ${describe(error)}`)
  return {
    fields,
    nestedFields: targets.filter(({ field }) => field.within.length > 0).length,
    invented: fuzzer.invented.filter((type) => selection.test(type)),
    inputs: inputs.length,
    liveInputs: fuzzer.liveInputs,
    peakBytes,
    retainedBytes: heapInUse() - idleBytes,
    idleBefore,
    idleAfter,
    problems: [...problems],
  }
}

/** Starts the honest nodes, and takes them through ordinary faults, so that the fuzzer sees the rarer messages too. */
async function startCluster(world: World, fuzzer: Fuzzer): Promise<Application[]> {
  await fuzzer.start(world)
  const honest: Application[] = []
  const start = (name: string): Promise<Application> =>
    Application.start(
      world,
      name,
      [fuzzer.member, ...honest].map(({ node }) => node.address),
    )
  for (const name of ['target', 'witness']) honest.push(await start(name))
  const crashing = await start('crashing')
  const leaving = await start('leaving')
  await world.advance(3000 * world.pace)
  for (let i = 0; i < 2; i++) await work(world, [fuzzer.member, ...honest])
  honest.push(await start('latecomer'))
  const all = [fuzzer.member, ...honest]
  // A known exit needs no suspicion, so the member first goes silent.
  const silences = all.flatMap(({ node }) =>
    (['datagram', 'stream'] as const).map((kind) => world.drop(kind, crashing.node, node)),
  )
  await eventually(world, RECOVERY_MS, () => all.some(({ node }) => node.member('crashing')?.status !== 'alive'))
  world.crash(crashing.node)
  for (const restore of silences) restore()
  const [target, witness] = honest.map(({ node }): HearsayNode => node) as [HearsayNode, HearsayNode]
  const restores = [
    ...all.map(({ node }) => world.drop('datagram', witness, node)),
    world.drop('stream', fuzzer.member.node, target),
  ]
  await work(world, all)
  await world.advance(5000 * Math.sqrt(world.pace))
  for (const restore of restores) restore()
  await settle(world, leaving.node.leave())
  await eventually(world, RECOVERY_MS, () => membershipProblems(all).length === 0)
  for (let i = 0; i < 2; i++) await work(world, all)
  await world.advance(20_000 * world.pace)
  return honest
}

async function work(world: World, applications: readonly Application[]): Promise<void> {
  for (const application of applications) application.work(applications.filter((other) => other !== application))
  await world.advance(ROUND_MS)
}

/** With fewer values than there are, the fields take turns, so that all values occur. */
function inputsFor(
  target: Target,
  { valuesPerField, seed }: CampaignPlan,
): { target: Target; value: Boundary; route: string }[] {
  const rng = new Rng(seed + target.field.start + 1000 * target.field.path.length)
  return Object.keys(target.template.routes).flatMap((route) =>
    shuffled(boundariesOf(target.field), rng)
      .slice(0, valuesPerField)
      .map((value) => ({ target, value, route })),
  )
}

/** The honest nodes must be open and list each other as alive, at their real addresses, and no other member. */
function membershipProblems(honest: readonly Application[]): string[] {
  const describeLive = ({ name, address }: { name: string; address: string }, status: string): string =>
    `${name} ${status} at ${address}`
  const expected = honest
    .map(({ node }) => describeLive(node, 'alive'))
    .toSorted()
    .join(', ')
  return honest.flatMap(({ node }) => {
    if (node.isClosed) return [`${node.name} has closed`]
    const live = node.members().filter(({ status }) => status !== 'failed' && status !== 'left')
    const actual = live
      .map((member) => describeLive(member, member.status))
      .toSorted()
      .join(', ')
    return actual === expected ? [] : [`${node.name} lists ${actual}`]
  })
}

async function idleRate(world: World, honest: readonly Application[]): Promise<number> {
  const total = (): number => sum(honest.map(({ node }) => node.stats().packetsSent + node.stats().streamsOpened))
  const before = total()
  await world.advance(IDLE_MS * world.pace)
  return Math.round((1000 * (total() - before)) / (IDLE_MS * world.pace) / honest.length)
}

function shuffled<T>(items: readonly T[], rng: Rng): T[] {
  return items
    .map((item) => ({ item, rank: rng.next() }))
    .toSorted((a, b) => a.rank - b.rank)
    .map(({ item }) => item)
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, n) => total + n, 0)
}

function describe(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message).split('\n').slice(0, 6).join('\n') : String(error)
}
