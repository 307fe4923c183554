import { randomInt, sampleItems } from 'hearsay-common'
import type { Application } from '../application.ts'
import { type Cluster, ENDINGS, type Injector, type StartOptions } from '../cluster.ts'
import { DAY, HORIZON_MS, HOUR, MINUTE, pick, SECOND, type StateFaultKind } from '../plan.ts'
import { Prober, TRIALS } from './limits.ts'

const CLOCK_ERRORS_MS = [5 * MINUTE, 26 * HOUR, 40 * DAY, 1000 * DAY]
/** Long enough for some writes, and for the replicas that can reach each other to sync. */
const SYNC_MS = 6 * SECOND

/** How each kind of fault is applied that is aimed at replicated state. */
export const STATE_INJECTORS: Readonly<Record<StateFaultKind, Injector>> = {
  async deploys({ cluster, random }) {
    for (let left = pick([1, 2, 3], random); left > 0; left--) await deploy(cluster, random)
    return true
  },

  /** Each job writes and leaves, usually before it has joined. */
  async 'short jobs'({ cluster, random }) {
    for (let left = pick([1, 4], random); left > 0; left--) {
      const job = await cluster.add(random)
      await cluster.reserving([job], async () => {
        for (let i = 0; i < 8; i++) job.state.act(random)
        if (randomInt(random, 3) === 0) await cluster.net.sleep(pick([1, 50, SECOND], random))
        await cluster.stop(job, 'leave')
      })
    }
    return true
  },

  /** The clock is corrected afterward. The node may restart while it is wrong. */
  'wrong clock': ({ cluster, random, wait }) =>
    cluster.withVictims(1, random, async (victims) => {
      let victim = victims[0] as Application
      const errorMs = pick([-1, 1], random) * pick(CLOCK_ERRORS_MS, random)
      const correct = cluster.setClock(victim, errorMs)
      if (randomInt(random, 3) === 0) {
        await cluster.net.sleep(SYNC_MS)
        await cluster.stop(victim, 'leave')
        victim = await cluster.restart(victim, random, { clockErrorMs: errorMs })
        await cluster.reserving([victim], wait)
      } else await wait()
      correct(victim)
    }),

  async limits({ cluster, random }) {
    const [writer, reader] = sampleItems(cluster.running, 2, random)
    if (writer === undefined || reader === undefined) return false
    const name = `limits-${cluster.history.rounds.length}`
    await pick(Object.values(TRIALS), random)(new Prober(cluster), writer.node, reader.node, name)
    return true
  },

  'lost disks': ({ cluster, random }) =>
    cluster.withVictims(pick([1, 1, 2, 4], random), random, async (victims) => {
      await stopAll(cluster, victims, random, 'power cut')
      const keep = pick(['name', 'address', 'nothing'] as const, random)
      for (const victim of victims) await cluster.replace(victim, keep, random)
    }),

  /** Every other member pauses just after a newcomer has joined, and before it can have synced. */
  async 'paused holders'({ cluster, random, wait }) {
    const holders = cluster.running
    return cluster.reserving(holders, async () => {
      const newcomer = await cluster.add(random)
      await cluster.reserving([newcomer], async () => {
        const joined = new Promise((resolve) => newcomer.node.once('join', resolve))
        await Promise.race([joined, cluster.net.sleep(SECOND)])
        cluster.setPaused(holders, true)
        await wait()
        cluster.setPaused(holders, false)
      })
    })
  },

  /** The backup replaces its node's disk, starts a second node, or is all that remains of the cluster. */
  async 'restored backup'({ cluster, random, wait }) {
    const source = pick(cluster.running, random)
    const backup = cluster.backUp(source)
    await wait()
    const use = pick(['rollback', 'copy', 'disaster'], random)
    if (use === 'copy') await cluster.add(random, { backup })
    else {
      await stopAll(cluster, use === 'rollback' ? [source] : cluster.running, random, pick(ENDINGS, random))
      await bringBack(cluster, [source], random, (start) => cluster.restart(source, random, { backup, ...start }))
    }
    return true
  },

  /** The other nodes may all be replaced meanwhile. */
  'long downtime': ({ cluster, random, wait }) =>
    cluster.withVictims(pick([1, 1, 2], random), random, async (victims) => {
      // One at a time, so that the last one has deletions that the first one lacks.
      for (const victim of victims) {
        await stopAll(cluster, [victim], random, pick(ENDINGS, random))
        await cluster.net.sleep(SYNC_MS)
      }
      await wait()
      if (randomInt(random, 3) === 0) await deploy(cluster, random)
      await bringBack(cluster, victims, random, (start, victim) => cluster.restart(victim, random, start))
    }),

  async 'long isolation'({ cluster, random, wait }) {
    const { running, net } = cluster
    if (running.length < 2) return false
    const startedAt = net.now
    const heal = isolate(cluster, sampleItems(running, pick([1, running.length >> 1], random), random), random)
    await wait()
    // Each side has missed the deletions of the other.
    if (net.now - startedAt >= HORIZON_MS) for (const { process } of running) process.mayQuarantine = true
    heal()
    return true
  },

  async shutdown({ cluster, random, wait }) {
    const { running } = cluster
    const how = pick(ENDINGS, random)
    await Promise.all(running.map((victim) => cluster.stop(victim, how)))
    await wait()
    for (const victim of sampleItems(running, running.length, random)) {
      await cluster.restart(victim, random)
      await cluster.net.sleep(pick([0, SYNC_MS], random))
    }
    return true
  },
}

/** Replaces every node with one that has an empty disk, as an orchestrator would: the next one once the last is ready. */
async function deploy(cluster: Cluster, random: () => number): Promise<void> {
  const isSurge = randomInt(random, 2) === 0
  const batchSize = pick([1, 1, 2], random)
  const keep = pick(['name', 'address', 'nothing'] as const, random)
  for (const old = cluster.running; old.length > 0; ) {
    const size = Math.max(1, Math.min(batchSize, cluster.running.length - 1))
    const batch = old.splice(0, size).filter((application) => cluster.running.includes(application))
    await cluster.reserving(batch, async () => {
      const isAddedFirst = isSurge || cluster.running.length === 1
      if (isAddedFirst) for (const _ of batch) await untilSynced(cluster, await cluster.add(random))
      await Promise.all(batch.map((victim) => cluster.stop(victim, 'leave')))
      if (isAddedFirst) return
      for (const victim of batch) await untilSynced(cluster, await cluster.replace(victim, keep, random))
    })
  }
}

/** Gives up after a time, because another fault may keep the node from joining. */
async function untilSynced({ net }: Cluster, { process }: Application): Promise<void> {
  const deadline = net.now + SYNC_MS
  while (process.syncedAt === undefined && net.now < deadline) await net.sleep(SECOND / 10)
}

/** Ends nodes, which sometimes have writes that they could not share. */
async function stopAll(
  cluster: Cluster,
  victims: readonly Application[],
  random: () => number,
  how: (typeof ENDINGS)[number],
): Promise<void> {
  const heal = randomInt(random, 3) === 0 ? isolate(cluster, victims, random) : undefined
  if (heal !== undefined) await cluster.net.sleep(SYNC_MS / 2)
  await Promise.all(victims.map((victim) => cluster.stop(victim, how)))
  heal?.()
}

/** Restarts nodes. They meet the cluster at once, or first only each other, or first two empty newcomers. */
async function bringBack(
  cluster: Cluster,
  victims: readonly Application[],
  random: () => number,
  restart: (start: StartOptions, victim: Application) => Promise<Application>,
): Promise<void> {
  const meeting = pick(['cluster', 'each other', 'newcomers'], random)
  if (meeting === 'cluster' && cluster.running.length > 0) {
    for (const victim of victims) await restart({}, victim)
    return
  }
  const group: Application[] = []
  const newcomers = meeting === 'newcomers' ? 2 : 0
  while (group.length < newcomers) group.push(await cluster.add(random, { seeds: [...group] }))
  const heal = isolate(cluster, [...group, ...victims], random)
  if (group.length > 0) await cluster.net.sleep(SYNC_MS / 2)
  for (const victim of victims) group.push(await restart({ seeds: [...group] }, victim))
  // The newcomers get the same outdated records.
  if (group.some(({ process }) => process.mayQuarantine)) for (const { process } of group) process.mayQuarantine = true
  await cluster.net.sleep(SYNC_MS)
  heal()
}

/** Partitions some machines from the rest, until the returned function is called. */
function isolate(cluster: Cluster, side: readonly Application[], random: () => number): () => void {
  return cluster.links.break(cluster.divide(side, random)).heal
}
