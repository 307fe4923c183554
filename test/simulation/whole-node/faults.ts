import { randomInt, sampleItems } from 'hearsay-common'
import { type Application, JOBS, TOPICS } from './application.ts'
import { ENDINGS, type FaultContext, type Injector } from './cluster.ts'
import { BROADCASTS } from './history.ts'
import { NETWORK_INJECTORS } from './network-faults.ts'
import { type FaultKind, HOUR, MINUTE, pick, SECOND } from './plan.ts'
import { breakDisk } from './state/disks.ts'
import { STATE_INJECTORS } from './state/faults.ts'

/** Longer than connections stay open while idle. */
const IDLE_MS = 75 * SECOND
const BURST = 40

/** How each kind of fault is applied. */
export const INJECTORS: Readonly<Record<FaultKind, Injector>> = {
  ...STATE_INJECTORS,
  ...NETWORK_INJECTORS,

  pause: ({ cluster, random, wait }) =>
    cluster.withVictims(pick([1, 1, 2], random), random, async (victims) => {
      cluster.setPaused(victims, true)
      await wait()
      cluster.setPaused(victims, false)
    }),

  'full disk': (context) => breakDisk(context, 'fill'),
  'failing disk': (context) => breakDisk(context, 'fail'),

  'slow CPU': (context) => overload(context, ({ node }) => context.cluster.net.limitCpu(node, 0.001)),
  'held packets': (context) => overload(context, ({ node }) => context.cluster.net.holdMessages(node)),
  corruption: (context) =>
    overload(context, ({ process }) => context.cluster.net.simulation.network.addCorruption(0.2, [process.machine])),

  /** The member stays alive through its datagrams, but no relay can carry its connections. */
  'blocked streams': (context) =>
    overload(context, ({ node, process }) => {
      const { net, history } = context.cluster
      const undos = [
        net.drop('tcp', [node]),
        net.drop('tcp', undefined, [node]),
        history.timeline.impair('heavy loss', process.machine),
      ]
      return () => {
        for (const undo of undos) undo()
      }
    }),

  /** The kill comes during the handover, or while the leave is announced. */
  async 'kill during leave'({ cluster, random, wait }) {
    let wasLeaving = false
    await cluster.withVictims(1, random, async (victims) => {
      const victim = victims[0] as Application
      await Promise.race([cluster.stop(victim, 'leave'), cluster.net.sleep(pick([0, 1, 3, 10, 50, 400], random))])
      wasLeaving = victim.process.leave === undefined
      if (wasLeaving) cluster.kill(victim, pick(['crash', 'power cut'] as const, random))
      await wait()
      await cluster.restart(victim, random)
    })
    return wasLeaving
  },

  crash: (context) => restart(context, 'crash'),
  'power cut': (context) => restart(context, 'power cut'),
  'graceful leave': (context) => restart(context, 'leave'),
  'name reuse': (context) => replace(context, 'name'),
  'address reuse': (context) => replace(context, 'address'),

  async 'rolling replacement'({ cluster, random }) {
    const keep = pick(['name', 'address', 'nothing'] as const, random)
    const stepMs = pick([0, SECOND, 4 * SECOND], random)
    const old = cluster.running
    const batchSize = Math.ceil(old.length / 6)
    let isComplete = true
    while (old.length > 0) {
      const batch = old.splice(0, batchSize).filter((application) => cluster.running.includes(application))
      const replaced = await cluster.reserving(batch, async () => {
        await Promise.all(batch.map((victim) => cluster.stop(victim, 'leave')))
        for (const victim of batch) await cluster.replace(victim, keep, random)
      })
      isComplete &&= replaced
      await cluster.net.sleep(stepMs)
    }
    return isComplete
  },

  'mass scale-down'({ cluster, random }) {
    const how = pick(ENDINGS, random)
    return cluster.withVictims(cluster.live.length - pick([2, 3], random), random, (victims) =>
      Promise.all(victims.map((victim) => cluster.stop(victim, how))),
    )
  },

  /** The newcomer publishes at once, before any other node has heard of it. */
  async 'late joiner'({ cluster, random }) {
    const newcomer = await cluster.add(random)
    for (const topic of [...TOPICS, BROADCASTS]) void newcomer.publish(topic)
    return true
  },

  async 'late subscriber'({ cluster, wait }) {
    await wait()
    const before = cluster.history.subscriptions.length
    for (const application of cluster.running) for (const topic of TOPICS) application.subscribe(topic)
    return cluster.history.subscriptions.length > before
  },

  /** No later message reveals that the last ones were missed. */
  async 'quiet publishers'({ cluster, random, silence }) {
    for (const publisher of sampleItems(cluster.running, 3, random)) {
      for (const topic of [...TOPICS, BROADCASTS]) void publisher.publish(topic)
    }
    silence()
    return true
  },

  async 'slow subscriber'({ cluster, random }) {
    if (cluster.running.length === 0) return false
    for (const overflow of ['drop', 'block'] as const) pick(cluster.running, random).subscribeSlowly(overflow)
    const publisher = pick(cluster.running, random)
    for (let i = 0; i < BURST && cluster.running.includes(publisher); i++) await publisher.publish(JOBS)
    return true
  },

  /** A burst follows a silence in which idle connections close, or a reset of the publisher's connections. */
  async 'cold connections'({ cluster, random, silence }) {
    const resume = silence()
    const isReset = randomInt(random, 2) === 0
    if (!isReset) await cluster.net.sleep(IDLE_MS)
    resume()
    if (cluster.running.length === 0) return false
    const publisher = pick(cluster.running, random)
    if (isReset) cluster.resetConnections(publisher)
    const topic = pick(TOPICS, random)
    for (let i = 0; i < BURST; i++) void publisher.publish(topic, 8000)
    return true
  },

  'clock jump': ({ cluster, random, wait }) =>
    cluster.withVictims(1, random, async (victims) => {
      const victim = victims[0] as Application
      const ms = pick([-1, 1], random) * pick([20 * SECOND, 5 * MINUTE, 26 * HOUR], random)
      const correct = cluster.setClock(victim, ms)
      await wait()
      correct(victim)
    }),
}

function overload(
  { cluster, random, wait }: FaultContext,
  apply: (victim: Application) => () => void,
): Promise<boolean> {
  return cluster.withVictims(1, random, async (victims) => {
    const undo = apply(victims[0] as Application)
    await wait()
    undo()
  })
}

/** Ends a node just after it has published, and usually starts it again. */
function restart({ cluster, random, wait }: FaultContext, how: (typeof ENDINGS)[number]): Promise<boolean> {
  return cluster.withVictims(1, random, async (victims) => {
    const victim = victims[0] as Application
    await Promise.race([victim.publish(pick([...TOPICS, BROADCASTS], random)), cluster.net.sleep(1)])
    await cluster.stop(victim, how)
    if (cluster.live.length > 2 && randomInt(random, 4) === 0) return
    await wait()
    await cluster.restart(victim, random)
  })
}

function replace({ cluster, random, wait }: FaultContext, keep: 'name' | 'address'): Promise<boolean> {
  return cluster.withVictims(1, random, async (victims) => {
    const victim = victims[0] as Application
    await cluster.stop(victim, pick(ENDINGS, random))
    if (randomInt(random, 2) === 0) await wait()
    await cluster.replace(victim, keep, random)
  })
}
