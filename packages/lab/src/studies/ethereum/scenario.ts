import { gossipsub } from 'hearsay-extras'
import { subnets } from 'hearsay-extras/unstable'
import type { StudyContext, StudyNetwork } from '../study.ts'
import { type Beacon, beacon, MESH } from './app.ts'
import { hash, pack } from './messages.ts'

/** The study's parameters besides `nodes`. */
export type Parameter = 'slots' | 'slotMs' | 'blockKiB' | 'uploadMbps' | 'subnets' | 'votes' | 'attackers'
/** The inputs of a scenario. `regions` holds the region names used by the network model. */
export type Setting = StudyContext<Parameter> & { readonly net: StudyNetwork; readonly regions: readonly string[] }
/**
 * The results of block propagation. `delays[i]` lists how long each honest node took to receive and execute block i, in
 * milliseconds. `bytes` is the traffic per node per block.
 */
export type Propagation = { readonly delays: number[][]; readonly bytes: number }

/** The observations of {@link runChain}. Times are in milliseconds. */
export interface ChainOutcome {
  readonly phases: Partial<Record<'clean' | 'attacked' | 'defended', Propagation>>
  readonly voteDelays: number[]
  readonly proofDelays: number[]
  readonly catchUpMs: number | undefined
  readonly counts: Record<string, number> & Record<'due-votes' | 'double-votes' | 'missing-proofs', number>
}
type Send = (slot: number, body: Uint8Array) => Promise<unknown>

const EPOCH_SLOTS = 32
const EXECUTION_MS = 50
const STATE_BYTES = 128 * 1024
const TIMEOUT_MS = 120_000
const CLEAN_BLOCKS = 3

/**
 * Runs a baseline design that sends whole blocks. In the `sketch` design,
 * the proposer sends a block to 20 peers, and each receiver forwards the block to 10.
 */
export async function pushBlocks(setting: Setting, design: 'sketch' | 'gossipsub'): Promise<Propagation> {
  const { net, parameters } = setting
  const random = setting.random('push')
  const timer = new BlockTimer(setting)
  const plugins = [gossipsub(MESH)] as const
  const nodes = await net.createCluster(parameters.nodes, (i) => ({ ...nodeOptions(setting, i), plugins }))
  const senders = nodes.map((node, i): Send => {
    const seen = new Set<string>()
    const execute = async (body: Uint8Array, fanout: number): Promise<'accept'> => {
      if (seen.size === seen.add(hash(body.subarray(0, 32))).size) return 'accept'
      await net.sleep(EXECUTION_MS)
      timer.record(timer.slot)
      const targets = design === 'sketch' ? random.sample(nodes.toSpliced(i, 1), fanout) : []
      for (const { name } of targets) node.request(name, 'block', body).catch(() => {})
      return 'accept'
    }
    node.handle('block', (body) => execute(body, 10))
    node.gossipsub.subscribe('blocks', { validate: ({ payload }) => execute(payload, 0) })
    return async (_, body) => {
      await execute(body, 20)
      if (design === 'gossipsub') await node.gossipsub.publish('blocks', body)
    }
  })
  await net.sleep(4 * MESH.heartbeatMs)
  return timer.measure(CLEAN_BLOCKS, (slot, body) => (senders[proposerOf(setting, slot)] as Send)(slot, body))
}

/**
 * Measures block propagation before and during an attack. Then it simulates voting, including a double vote. Finally,
 * it adds a node that joins late.
 */
export async function runChain(setting: Setting): Promise<ChainOutcome> {
  const { net, parameters, isReal } = setting
  const random = setting.random('chain')
  const timer = new BlockTimer(setting)
  const topics = subnets('v', parameters.subnets)
  const hostOf = (validator: number): number => (Math.floor(validator / EPOCH_SLOTS) + 7 * validator) % parameters.nodes
  const committeeOf = (slot: number): number[] =>
    Array.from({ length: parameters.votes }, (_, i) => i * EPOCH_SLOTS + (slot % EPOCH_SLOTS))
  const options = {
    slotMs: parameters.slotMs,
    timeoutMs: timer.timeoutMs,
    penaltyMs: 0,
    genesis: new Uint8Array(STATE_BYTES),
    execute: (state: Uint8Array, body: Uint8Array) =>
      net.sleep(EXECUTION_MS).then(() => Buffer.concat([body.subarray(0, 1024), state], STATE_BYTES)),
    proposerOf: (slot: number) => `n${proposerOf(setting, slot)}`,
    voterOf: (v: number, slot: number) =>
      v < EPOCH_SLOTS * parameters.votes && v % EPOCH_SLOTS === slot % EPOCH_SLOTS ? `n${hostOf(v)}` : undefined,
    subnetOf: (validator: number) => topics.topicOf(Math.floor(validator / EPOCH_SLOTS) % topics.count),
  }
  const plugins = [beacon(options)] as const
  const nodes = await net.createCluster(parameters.nodes, (i) => ({ ...nodeOptions(setting, i), plugins }))
  const beacons = nodes.map((node) => node.beacon)
  const join = nodes.slice(0, 1).map(({ address }) => address)
  const at = (index: number): Beacon => beacons[index] as Beacon
  const propose: Send = async (slot, body) => {
    await net.until(() => at(proposerOf(setting, slot)).head.slot === slot - 1, 10 * timer.timeoutMs)
    await at(proposerOf(setting, slot)).propose(slot, body)
  }
  const meshesFormed = async (size: number): Promise<void> => {
    await net.until(() => beacons.every(({ gossip }) => gossip.subscribers('proofs').length === size - 1), TIMEOUT_MS)
    await net.sleep(2 * MESH.heartbeatMs)
  }
  const voteDelays = [] as number[]
  const proofDelays = [] as number[]
  const votedAt = new Map<number, number>()
  const doubleVotedAt = new Map<number, number>()
  for (const [i, one] of beacons.entries()) {
    one.on('block', ({ slot }) => timer.record(slot))
    one.on('vote', ({ slot }) => voteDelays.push(net.now - (votedAt.get(slot) ?? 0)))
    one.on('slashed', (validator) => proofDelays.push(net.now - (doubleVotedAt.get(validator) ?? 0)))
    void one.start(new Set([i, i + 1].map((k) => topics.topicOf(k % topics.count))))
  }
  await meshesFormed(nodes.length)
  const phases: ChainOutcome['phases'] = isReal ? {} : { clean: await timer.measure(CLEAN_BLOCKS, propose) }

  // Attackers forward each header at once, but never send a block.
  const attackers = []
  for (let i = 1; i <= Math.round(parameters.attackers * nodes.length); i++) {
    const node = await net.createNode({ ...nodeOptions(setting, nodes.length + i), join, plugins: [gossipsub(MESH)] })
    node.handle('block', () => new Promise(() => {}))
    for (const topic of ['headers', 'proofs']) node.gossipsub.subscribe(topic)
    attackers.push(node.gossipsub)
  }
  await meshesFormed(nodes.length + attackers.length)
  if (!isReal) phases.attacked = await timer.measure(parameters.slots, propose)
  options.penaltyMs = 3_600_000 // turns reputation on
  if (!isReal) phases.defended = await timer.measure(4 * parameters.slots, propose)
  const penalties = beacons.flatMap(({ gossip }) => [...gossip.scores()].filter(([, score]) => score < 0))
  const penalized = penalties.filter(([name]) => Number(name.slice(1)) > nodes.length).length

  let dueVotes = 0
  let forgeries = 0
  let snapshot = ''
  for (let left = parameters.slots; left > 0; left--) {
    const ended = net.sleep(parameters.slotMs)
    const slot = await timer.send(propose)
    if (left === Math.min(3, parameters.slots)) snapshot = await at(proposerOf(setting, slot)).shareSnapshot()
    await net.sleep(parameters.slotMs / 3)
    votedAt.set(slot, net.now)
    const [victim = 0, ...others] = committeeOf(slot)
    for (const v of [victim, ...others]) dueVotes += at(hostOf(v)).gossip.subscribers(options.subnetOf(v)).length
    const [vote = pack([])] = await Promise.all([victim, ...others].map((v) => at(hostOf(v)).vote(v, slot)))
    await net.sleep(random.float(0, parameters.slotMs / 3))
    const cheat = random.pick(others)
    if (!doubleVotedAt.has(cheat)) doubleVotedAt.set(cheat, net.now)
    await at(hostOf(cheat)).vote(cheat, slot, hash(random.bytes(8)))
    // Attackers accuse an honest validator, with one vote twice, and with an altered copy.
    const altered = Buffer.from(
      Buffer.from(vote)
        .toString('latin1')
        .replace(/"head":"./, '"head":"x'),
      'latin1',
    )
    for (const gossip of attackers)
      forgeries += Math.sign((await gossip.publish('proofs', pack([vote, left % 2 ? vote : altered]))).sentTo)
    await ended
  }

  const { head } = at(proposerOf(setting, timer.slot))
  const lateAt = net.now
  const { beacon: late } = await net.createNode({ ...nodeOptions(setting, nodes.length), join, plugins })
  await late.restore(snapshot, net.path('snapshot'))
  await late.start([])
  const hasCaughtUp = (await net.until(() => late.head.id === head.id, TIMEOUT_MS)) !== undefined
  const catchUpMs = hasCaughtUp ? net.now - lateAt : undefined
  const sum = (count: (one: Beacon) => number): number => [...beacons, late].reduce((n, one) => n + count(one), 0)
  const missing = (): number => sum(({ proofs }) => [...doubleVotedAt.keys()].filter((v) => !proofs.has(v)).length)
  await net.until(() => missing() + sum((one) => Number(one.head.id !== head.id)) === 0, TIMEOUT_MS, 100)
  const counts = {
    'due-votes': dueVotes,
    'double-votes': doubleVotedAt.size,
    'forged-proofs': forgeries,
    'attackers-penalized': penalized,
    'honest-penalized': penalties.length - penalized,
    'missing-proofs': missing(),
    'wrongly-slashed': sum(({ proofs }) => [...proofs.keys()].filter((v) => !doubleVotedAt.has(v)).length),
    'diverged-nodes': sum((one) => Math.abs(Buffer.compare(one.head.state, head.state))),
  }
  return { phases, voteDelays, proofDelays, catchUpMs, counts }
}

/** Sends blocks in consecutive slots, and records when nodes execute them. */
class BlockTimer {
  slot = -1
  /**
   * The timeout for a block download. It allows for a round trip, plus the time to upload the block to every mesh peer.
   */
  readonly timeoutMs: number
  readonly #setting: Setting
  readonly #blocks: { readonly sentAt: number; readonly delays: number[] }[] = []

  constructor(setting: Setting) {
    this.#setting = setting
    this.timeoutMs = Math.ceil(600 + (MESH.dHigh * setting.parameters.blockKiB * 8.2) / setting.parameters.uploadMbps)
  }

  record(slot: number): void {
    this.#blocks[slot]?.delays.push(this.#setting.net.now - this.#blocks[slot].sentAt)
  }

  async send(send: Send): Promise<number> {
    const { net, parameters, random, progress } = this.#setting
    this.slot = this.#blocks.push({ sentAt: net.now, delays: [] }) - 1
    progress(this.slot / (CLEAN_BLOCKS + 6 * parameters.slots), `Block ${this.slot}`)
    await send(this.slot, random(`block ${this.slot}`).bytes(1024 * parameters.blockKiB))
    return this.slot
  }

  async measure(count: number, send: Send): Promise<Propagation> {
    const { net, parameters } = this.#setting
    const before = net.virtual?.counters.bytes ?? 0
    for (let i = 0; i < count; i++) {
      const slot = await this.send(send)
      await net.until(() => this.#blocks[slot]?.delays.length === parameters.nodes, 10 * this.timeoutMs)
      await net.sleep(this.timeoutMs) // until the duplicates have been sent
    }
    const bytes = ((net.virtual?.counters.bytes ?? 0) - before) / count / parameters.nodes
    return { delays: this.#blocks.slice(-count).map(({ delays }) => delays), bytes }
  }
}

function nodeOptions({ regions }: Setting, i: number) {
  return { name: `n${i}`, region: regions[i % regions.length], profile: 'wan', broadcasts: false } as const
}

function proposerOf({ parameters }: Setting, slot: number): number {
  return (slot * 13) % parameters.nodes
}
