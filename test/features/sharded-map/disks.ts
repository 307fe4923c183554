import { randomInt, shuffle } from 'hearsay-common'
import type { Plugin } from '../../../packages/hearsay/src/index.ts'
import { MemoryDisk, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { pick, randomStream, SECOND } from '../../simulation/whole-node/plan.ts'
import type { RunOutcome } from '../../support/seed.ts'
import { mapViolations } from './checker.ts'
import { type Fault, MapHistory, type MapSetup } from './history.ts'
import { type MapNode, mapPlugins, MapWorkload } from './workload.ts'

/** The number of workers on each host. */
const LAYOUTS = {
  'one host': [[1], [2], [3], [4], [6]],
  hosts: [
    [1, 1],
    [1, 1, 1],
    [2, 2],
    [2, 1, 1],
    [1, 1, 1, 1],
  ],
  storms: [[3], [1, 1], [1, 1], [2, 2], [3, 1], [1, 1, 1], [2, 1, 1], [1, 1, 1, 1], [1, 1, 1, 1, 1]],
} as const
/** The time between two faults of a storm: within a round, a lease, a verdict or an outage, and beyond. */
const GAPS_MS = [5, 300, 2000, 6000, 9000, 14_000, 14_000, 45_000]
const YEAR_MS = 365 * 86_400_000
const ABSENCES_MS = [60 * SECOND, 7200 * SECOND, YEAR_MS]
const RECOVERY_MS = 120 * SECOND
/** How long the map may need to become ready if all of its disks are present. */
const TOGETHER_MS = 10 * SECOND
/** Longer than the grace period, in which a starting cluster does not use its disks. */
const QUIET_MS = 8 * SECOND
/** The longest time until a member tries its failed disk again. */
const RETRY_MS = 4 * SECOND
/** More changes of a shard's owner than its lineage remembers. */
const RESTARTS = 17

/** The worlds with data directories. */
export type DiskWorld = keyof typeof LAYOUTS

/** A place for a process. The workers of a host are virtual machines that share a disk. */
interface Worker {
  readonly name: string
  readonly host: number
  node?: MapNode
  /** Undefined while no process runs. */
  workload?: MapWorkload | undefined
}

/**
 * Returns a plugin that makes a map's storage take time. A process that ends before a flush loses the writes since the last one.
 * @param onStep - Called after each delay. The storage also waits for its result.
 */
export function slowStorage(delayMs: () => number | undefined, onStep: () => Promise<void> | void): Plugin {
  return {
    name: 'slow-storage',
    setup({ host }) {
      const open = host.openStorage.bind(host)
      const pause = (ms = delayMs()): Promise<void> =>
        new Promise((resolve) => (ms === undefined ? resolve() : host.schedule(ms, () => resolve(onStep()))))
      host.openStorage = async (...args) => {
        const storage = await open(...args)
        const [write, close] = [storage.write.bind(storage), storage.close?.bind(storage)]
        let flushed = pause()
        await flushed
        storage.write = (batch, onDurable) => {
          const flush = (): Promise<void> => new Promise((resolve) => write(batch, resolve))
          flushed = flushed
            .then(() => pause())
            .then(flush)
            .then(() => pause())
            .then(onDurable)
        }
        storage.close = () => flushed.then(close)
        return storage
      }
      return {}
    },
  }
}

/**
 * Ends any or all processes of a cluster with data directories, at any moment and in any way. The history has no crash and no
 * outage, so the checker excuses no loss. Only servers that start while other hosts stay down count as a partition.
 */
export async function runDisks(
  seed: number,
  setup: MapSetup,
  world: DiskWorld,
): Promise<[RunOutcome, operations: number]> {
  const random = randomStream(seed, 'disks')
  const layout = pick<readonly number[]>(LAYOUTS[world], random)
  const latency = pick([0.2, 2, 10], random)
  const flushMs = pick([1, 5, 30], random)
  let onStep = (): void => {}
  /** Whether the disks take no time, so that processes which collide once collide again. */
  let isInStep = false
  const storage = slowStorage(
    () => (isInStep ? undefined : randomInt(random, flushMs + 1)),
    () => onStep(),
  )
  const plugins = [...mapPlugins(), storage] as const
  const net = virtualNetwork({
    seed,
    latency,
    jitterMs: pick([0, latency], random),
    plugins,
    checkInvariants: seed % 7 === 0,
  })
  const history = new MapHistory(setup)
  const faults: Fault[] = []
  const problems: string[] = []
  const disks = layout.map(() => new MemoryDisk())
  const offsets = layout.map(() => randomInt(random, 3600) * SECOND)
  const workers = layout.flatMap((count, host) =>
    Array.from({ length: count }, (_, i): Worker => ({ name: `h${host}-${i}`, host })),
  )
  const running = (): Worker[] => workers.filter(({ workload }) => workload !== undefined)
  const someOf = <T>(items: readonly T[]): T[] => {
    const all = [...items]
    shuffle(all, random)
    return all.slice(0, pick([1, all.length, 1 + randomInt(random, all.length)], random))
  }
  let stopLoad = (): void => {}
  let stops = 0
  let hasSickDisk = false
  /** Only the code that advances the time can skip some. */
  let skipMs = 0
  let afterSkip = (): void => {}

  const startLoad = (): void => {
    const intervalMs = (world === 'storms' ? 400 : 150) / workers.length
    stopLoad = net.setInterval(() => void pick(workers, random).workload?.act(random, 2), intervalMs)
  }
  const startNode = async (worker: Worker): Promise<MapNode> => {
    const { name, host } = worker
    const join = layout.length === 1 ? [] : workers.map((other) => other.name)
    const options = { name, join, zone: `h${host}`, dataDir: '/data', disk: disks[host], clockOffsetMs: offsets[host] }
    const node = (worker.node = await (worker.node ? net.restart(worker.node, options) : net.createNode(options)))
    node.on(
      'warning',
      ({ code, message }) => (hasSickDisk ? /INTERNAL/ : /INTERNAL|FILE/).test(code) && problems.push(message),
    )
    return node
  }
  const open = (worker: Worker): void => {
    worker.workload = new MapWorkload(worker.node as MapNode, history, history.members.length, () => net.now)
  }
  const start = (worker: Worker): Promise<void> => startNode(worker).then(() => open(worker))
  const startAll = (some: readonly Worker[], spreadMs = pick([1, 50, 1000], random)): Promise<unknown> =>
    Promise.all(some.map((worker) => net.sleep(randomInt(random, spreadMs)).then(() => start(worker))))
  const kill = (worker: Worker, isPowerCut = false): void => {
    const { node, workload } = worker
    worker.workload = undefined
    workload?.onKilled()
    if (workload !== undefined) net[isPowerCut ? 'cutPower' : 'crash'](node as MapNode)
  }
  /** Waits for a random number of the disks' steps, so that a fault often comes in the middle of some work. */
  const anyMoment = (): Promise<unknown> => {
    let left = randomInt(random, pick([4, 12, 40], random))
    const reached = new Promise<void>((resolve) => (onStep = () => void (left-- === 0 && resolve())))
    return Promise.race([reached, net.sleep(QUIET_MS)])
  }
  /** Returns the workers that have ended. A power cut takes the whole host. */
  const stop = async (some: readonly Worker[]): Promise<Worker[]> => {
    const way = pick(['kill', 'kill', 'power cut', 'leave', 'hurried leave', 'leave and kill'], random)
    const victims = way === 'power cut' ? running().filter(({ host }) => some.some((one) => one.host === host)) : some
    const timeoutMs = way === 'hurried leave' ? 1 + randomInt(random, 20 * latency + 5 * flushMs) : 3 * SECOND
    const leave = async ({ node, workload }: Worker): Promise<unknown> =>
      workload?.leave(() => (node as MapNode).leave({ timeoutMs }))
    stops++
    const leaving = way.includes('leave') ? Promise.all(victims.map(leave)) : undefined
    await (way === 'leave and kill' ? anyMoment() : leaving)
    for (const worker of victims) kill(worker, way === 'power cut')
    return [...victims]
  }
  const recover = async (): Promise<void> => {
    const isComplete = ({ node, workload }: Worker): boolean =>
      node?.members().filter(({ status }) => status === 'alive').length === running().length &&
      workload?.isReady === true
    const endAt = net.now + RECOVERY_MS
    for (let polls = 0; polls < 4; await net.sleep(100)) {
      polls = running().every(isComplete) ? polls + 1 : 0
      if (net.now < endAt) continue
      await Promise.all(running().map(async ({ workload }) => workload?.handle.ready({ timeoutMs: 1000 })))
      throw new Error('the members have not found each other')
    }
    await running()[0]?.workload?.readAll()
  }
  /** Runs some faults until the members have recovered. Until then, a write without an answer may still take effect. */
  const disturb = async (action: () => Promise<unknown>, kind: Fault['kind'] = 'reset'): Promise<void> => {
    const fault = { kind, from: net.now, to: Infinity }
    faults.push(fault)
    await action()
    await recover()
    fault.to = net.now
  }
  const skip = async (ms: number): Promise<void> => {
    stopLoad()
    await net.sleep(SECOND)
    skipMs = ms
    await new Promise<void>((resolve) => (afterSkip = resolve))
    startLoad()
  }

  /** Restarts some processes, and ends some again while they are starting, loading or taking their keys over. */
  const restart = async (): Promise<void> => {
    for (let left = 1 + randomInt(random, 3); left > 0; left--) {
      await anyMoment()
      await startAll(await stop(someOf(running())), left > 1 ? 50 : undefined)
    }
  }
  const startWithoutSeeds = async (some: readonly Worker[]): Promise<void> => {
    await startAll(some, 50)
    await net.sleep(200)
    if (setup.requireQuorum) return net.sleep(pick([2, 10, 45], random) * SECOND)
    for (const { node } of running()) node?.bootstrap() // after a power cut, the seeds are silent
    await recover()
  }
  /** Mixes partitions, pauses, kills, power cuts and late boots, without waiting for the members to recover. */
  const storm = async (): Promise<void> => {
    const hosts = [...layout.keys()]
    const on = (some: readonly number[]): Worker[] => workers.filter(({ host }) => some.includes(host))
    const nodesOn = (some: readonly number[]): MapNode[] => on(some).map(({ node }) => node as MapNode)
    let far: number[] = []
    let heal = (): void => {}
    const split = (next: number[]): void => {
      heal()
      far = next.length < hosts.length ? next : []
      heal =
        far.length > 0 ? net.partition(nodesOn(far), nodesOn(hosts.filter((host) => !far.includes(host)))) : () => {}
    }
    const boot = async (some: readonly Worker[]): Promise<void> => {
      for (const worker of some.filter(({ workload }) => workload === undefined)) {
        await start(worker)
        split(far)
      }
    }
    const actions: (() => unknown)[] = [
      () => split(someOf(hosts)),
      () => split([pick(hosts, random)]),
      () => split([]),
      () => someOf(running()).forEach((worker) => kill(worker)),
      () => on([pick(hosts, random)]).forEach((worker) => kill(worker)),
      () => on(someOf(hosts)).forEach((worker) => kill(worker, true)),
      () => stop(someOf(running())),
      () => boot(on([pick(hosts, random)])),
      () => boot(someOf(workers)),
      () => boot(workers),
      () => {
        const ms = 1 + randomInt(random, pick(GAPS_MS, random))
        faults.push({ kind: 'pause', from: net.now, to: net.now + ms })
        for (const { node } of pick([someOf(running()), on([pick(hosts, random)])], random))
          if (running().some((worker) => worker.node === node)) net.block(node as MapNode, ms)
      },
    ]
    for (let left = 5 + randomInt(random, 8); left > 0; left--) {
      await pick(actions, random)()
      await net.sleep(randomInt(random, pick(GAPS_MS, random)))
    }
    split([])
    await boot(workers)
    await net.sleep(Math.max(0, ...faults.map(({ kind, to }) => (kind === 'pause' ? to - net.now : 0))) + 6 * SECOND)
  }
  /** Opens the map on several workers at the same instant, among the empty copies that larger starts have left. */
  const startTogether = async (): Promise<void> => {
    for (const some of layout.length === 1
      ? [workers, workers.slice(0, 1), someOf(workers), someOf(workers), workers]
      : [workers]) {
      await disturb(async () => {
        await stop(running())
        await Promise.all(some.map(async (worker) => (await startNode(worker)).ready()))
        isInStep = true
        some.forEach(open)
        await Promise.all(some.map(async ({ workload }) => workload?.handle.ready({ timeoutMs: TOGETHER_MS })))
      })
      isInStep = false
    }
  }
  /** The last two need several hosts. */
  const rounds: Readonly<Record<string, () => Promise<void>>> = {
    restart: () => disturb(restart),
    'start together': startTogether,
    async 'full stop'() {
      await disturb(() => anyMoment().then(() => stop(running())))
      await skip(pick(ABSENCES_MS, random))
      // On one host, any process finds all copies.
      const first = layout.length === 1 ? someOf(workers) : workers
      await disturb(() => startAll(first).then(() => (randomInt(random, 2) === 0 ? restart() : undefined)))
      await disturb(() => startAll(workers.filter((worker) => !first.includes(worker))))
    },
    'crash loop': () =>
      disturb(async () => {
        for (let left = 4; left > 0; left--) {
          await anyMoment()
          for (const worker of running()) kill(worker)
          await startAll(left > 1 && layout.length === 1 ? someOf(workers) : workers, 1)
        }
      }),
    async 'long absence'() {
      const { host } = pick(workers, random)
      const absent = layout.length === 1 ? someOf(workers).slice(1) : workers.filter((worker) => worker.host === host)
      await disturb(() => anyMoment().then(() => absent.forEach((worker) => kill(worker))))
      for (let left = pick([0, 1, RESTARTS], random); left > 0; left--)
        await disturb(async () => startWithoutSeeds(await stop(running())))
      await skip(pick(ABSENCES_MS, random))
      await net.sleep(2 * SECOND) // for the sweep of the tombstones
      await disturb(() => startAll(absent))
    },
    async 'empty disk'() {
      const { host } = pick(workers, random)
      const others = randomInt(random, 2) === 0 ? [] : someOf(workers)
      const victims = workers.filter((worker) => worker.host === host || others.includes(worker))
      await disturb(async () => {
        await anyMoment()
        for (const worker of victims) kill(worker)
        disks[host] = new MemoryDisk()
        await startAll(victims)
        if (!setup.requireQuorum) return
        // If the lost disk was needed for the quorum, only an operator can say that it will not return.
        await net.sleep(QUIET_MS)
        const { quorum } = (workers.find((worker) => worker.host !== host) as Worker).node as MapNode
        if (!quorum.status().hasQuorum) await quorum.takeOver()
      })
    },
    async 'start without the others'() {
      const early = someOf([...layout.keys()])
      const first = workers.filter(({ host }) => early.includes(host))
      await disturb(async () => {
        await stop(running())
        await startWithoutSeeds(first)
        await net.sleep(SECOND)
        if (randomInt(random, 2) === 0) await stop(running())
        await startWithoutSeeds(workers.filter((worker) => !first.includes(worker)))
        await startAll(workers.filter(({ workload }) => workload === undefined))
      }, 'partition')
    },
  }
  /** Fills or breaks one host's disk. Its workers restart meanwhile, and any worker may stop as the disk recovers. */
  const sickDisk = async (): Promise<void> => {
    const { host } = pick(workers, random)
    const waitMs = (): number => randomInt(random, pick([200, 1500, 1500, 12_000], random))
    hasSickDisk = true
    await anyMoment()
    const repair = disks[host]?.[pick(['fill', 'fail'] as const, random)]()
    for (let left = randomInt(random, 3); left > 0; left--) {
      await net.sleep(waitMs())
      await startAll(await stop(someOf(running().filter((worker) => worker.host === host))))
    }
    await net.sleep(waitMs())
    const stopped = randomInt(random, 2) === 0 ? someOf(running()) : []
    for (const worker of stopped) kill(worker)
    if (running().every((worker) => worker.host === host))
      faults.push({ kind: 'no disk', from: net.now, to: net.now + RETRY_MS })
    repair?.()
    await startAll(stopped)
    await recover()
    const isSick = ({ node }: Worker): boolean => node?.findings().some(({ code }) => /FILE|DISK/.test(code)) === true
    for (const endAt = net.now + RECOVERY_MS; running().some(isSick) && net.now < endAt; ) await net.sleep(SECOND)
  }
  const played: string[] = []
  const play = async (): Promise<void> => {
    await disturb(() => startAll(workers, 1))
    startLoad()
    if (world === 'storms') await net.sleep(2 * SECOND).then(() => disturb(storm, 'partition'))
    for (let left = world === 'storms' ? 0 : 3; left > 0; left--) {
      played.push(pick(Object.keys(rounds).slice(0, layout.length === 1 ? 5 : undefined), random))
      await net.sleep(500)
      await rounds[played.at(-1) as string]?.()
    }
    if (world === 'hosts') {
      played.push('sick disk')
      await disturb(sickDisk)
      await disturb(async () => startAll(await stop(running())))
    }
    stopLoad()
    await net.sleep(SECOND)
    await Promise.all(running().map(async ({ workload }) => workload?.readAll()))
    for (const { node } of running())
      for (const { message } of node?.findings() ?? []) if (message.includes('sharded map')) problems.push(message)
  }
  let isOver = false
  void play()
    .catch((error: unknown) => problems.push(String(error)))
    .finally(() => (isOver = true))
  const isPaused = (): boolean => isOver || skipMs > 0
  for (await net.advance(20 * RECOVERY_MS, isPaused); skipMs > 0; await net.advance(20 * RECOVERY_MS, isPaused)) {
    await net.fastForward(skipMs)
    skipMs = 0
    afterSkip()
  }
  if (!isOver) problems.push('the run has stalled')
  const [problem] = problems.length > 0 ? problems : mapViolations(history, faults, net.now)
  const failure = problem && `${problem}\n  with the workers ${layout.join('+')}, after: ${played.join(', ')}`
  return [{ nodes: workers.length, faults: stops, traceHash: net.traceHash, failure }, history.operations.length]
}
