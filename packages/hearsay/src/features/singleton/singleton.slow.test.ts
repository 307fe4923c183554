import { once } from 'node:events'
import { describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { type VirtualNetworkOptions, type VirtualNodeOptions, virtualNetwork } from '../../testing/index.ts'
import { type Singleton, type SingletonOptions, type SingletonTask, singleton } from '../../plugins.ts'
import { bySize } from '../../../../../test/support/size.ts'

interface Candidate {
  readonly node: HearsayNode
  readonly job: Singleton
}

/** A cluster whose task takes 500 ms to stop. `working` has the members on which it has not finished. */
function createCluster(seed = 1, latency?: VirtualNetworkOptions['latency']) {
  const net = virtualNetwork({ seed, ...(latency !== undefined && { latency }) })
  const all: Candidate[] = []
  const log: string[] = []
  const working = new Set<string>()
  const add = async (
    name: string,
    options: SingletonOptions & { task?: SingletonTask } = {},
    nodeOptions: VirtualNodeOptions = {},
  ): Promise<Candidate> => {
    const join = net.nodes.map(({ address }) => address)
    const node = await net.createNode({ name, join, ...nodeOptions, plugins: [singleton()] })
    const work: SingletonTask = async ({ signal }) => {
      log.push(working.size > 0 ? `overlap on ${name}` : `start on ${name}`)
      working.add(name)
      await once(signal, 'abort')
      await net.sleep(500)
      working.delete(name)
    }
    const { task = work, ...rest } = options
    all.push({ node, job: node.singleton('job', task, rest) })
    return all.at(-1) as Candidate
  }
  const running = (): Candidate[] => all.filter(({ job }) => job.isRunning)
  const start = async (size: number, options?: SingletonOptions): Promise<Candidate> => {
    for (let i = 0; i < size; i++) await add(`n${i}`, options)
    await net.advance(5000)
    expect(running()).toHaveLength(1)
    return running()[0] as Candidate
  }
  return { net, all, log, add, running, start }
}

const SEEDS = Array.from({ length: bySize(5, 20) }, (_, seed) => seed)
const AVAILABLE = { requireQuorum: false } as const

describe('singleton', () => {
  it.each([5, 50])(
    'stays on its member when nodes join through seeds that are still joining (%i ms)',
    async (latency) => {
      for (const seed of SEEDS.slice(0, 5)) {
        const { net, log, add } = createCluster(seed, (from, to) => (from <= 1 || to <= 1 ? latency : 1))
        for (let i = 0; i < 7; i++) await add(`n${i}`, {}, { join: i === 0 ? [] : [`n${i - 1}`] })
        await net.advance(5000)
        expect(log).toEqual(['start on n0'])
      }
    },
  )

  it('stays on its member when others join, and never overlaps in a rolling replacement', async () => {
    const { net, all, log, add, running, start } = createCluster()
    const first = await start(8)
    expect(log).toEqual([`start on ${first.node.name}`])
    expect(all.map(({ job }) => job.owner()?.name)).toEqual(all.map(() => first.node.name))
    for (const { node } of [...all]) {
      await add(`new-${node.name}`)
      expect(await net.settle(node.leave())).toEqual({ unconfirmed: [] })
      await net.until(() => running().length === 1, 100)
    }
    expect(log.filter((line) => line.startsWith('overlap'))).toEqual([])
  })

  it('starts once when all members start at the same time', async () => {
    for (const seed of SEEDS) {
      const { net, log, add } = createCluster(seed)
      const join = ['n0', 'n1', 'n2']
      for (let i = 0; i < 5; i++) await add(`n${i}`, {}, { join })
      await net.advance(10_000)
      expect(log.filter((line) => line.startsWith('overlap'))).toEqual([])
      expect(log.length).toBeGreaterThan(0)
    }
  })

  it('moves to another member after a crash', async () => {
    const { net, running, start } = createCluster()
    const holder = await start(3)
    net.crash(holder.node)
    await net.until(() => running().some((other) => other !== holder), 5000)
  })

  it('aborts a paused task as soon as its member resumes, and does not take the task back', async () => {
    const { net, running, start } = createCluster()
    const holder = await start(3)
    net.pause(holder.node)
    await net.until(() => running().length === 2, 30_000)
    const successor = running().find((other) => other !== holder) as Candidate
    successor.job.on('stop', () => expect.unreachable())
    net.partition(
      [holder.node],
      net.nodes.filter((node) => node !== holder.node),
    ) // it must not need a notification
    net.resume(holder.node)
    await net.settle(once(holder.job, 'stop'), 5)
    net.heal()
    await net.advance(60_000)
    expect(running()).toEqual([successor])
  })

  it('is not interrupted by a short pause', async () => {
    const { net, log, start } = createCluster()
    net.block((await start(3)).node, 1500)
    await net.advance(20_000)
    expect(log).toHaveLength(1)
  })

  it.each(SEEDS)('leaves exactly one of two when a partition heals, and aborts the other (seed %i)', async (seed) => {
    const { net, all, running, start } = createCluster(seed)
    await start(5, AVAILABLE)
    const nodes = all.map(({ node }) => node)
    const heal = net.partition(nodes.slice(0, 1 + (seed % 4)), nodes.slice(1 + (seed % 4)))
    await net.advance(60_000)
    const both = running()
    const stops: Error[] = []
    for (const { job } of both) job.on('stop', (reason) => stops.push(reason))
    expect(both).toHaveLength(2)
    heal()
    await net.advance(90_000)
    expect(running()).toHaveLength(1)
    expect(both).toContain(running()[0])
    expect(stops).toMatchObject([{ code: 'ERR_ABORTED' }])
  })

  it('runs only in the majority', async () => {
    const { net, all, add, running } = createCluster()
    for (const name of ['a', 'b', 'c']) await add(name)
    await net.advance(5000) // until then, the founder may be the only voter
    expect(running()).toHaveLength(1)
    const [holder] = running() as [Candidate]
    net.partition(
      [holder.node],
      all.filter((other) => other !== holder).map(({ node }) => node),
    )
    await net.advance(60_000)
    expect(running()).toHaveLength(1)
    expect(holder.job.isRunning).toBe(false)
  })

  it('runs only on members with its tags', async () => {
    const { net, add, running } = createCluster()
    const tags = { role: 'cron' }
    const a = await add('a', { tags })
    await net.advance(5000)
    expect([running(), a.job.owner()]).toEqual([[], undefined])
    a.node.setTags(tags)
    await net.until(() => a.job.isRunning, 100)
    a.node.setTags({})
    await net.until(() => !a.job.isRunning, 100)
  })

  it('restarts a task that throws with a backoff, and not one that returns', async () => {
    const { net, add } = createCluster()
    const starts: number[] = []
    const { node, job } = await add('a', {
      task: () => (starts.push(Math.round(net.now / 1000)) < 4 ? JSON.parse('{') : 0),
    })
    const warning = once(node, 'warning')
    await net.advance(100_000)
    expect(starts).toEqual([0, 1, 3, 7])
    expect(job.isRunning).toBe(true)
    expect(await warning).toMatchObject([{ code: 'ERR_SINGLETON_FAILED' }])
  })

  it('starts elsewhere after the timeout if a task ignores its signal', async () => {
    const { net, add } = createCluster()
    const a = await add('a', { task: () => new Promise(() => {}), handoffTimeoutMs: 3000 })
    await net.advance(1000)
    const b = await add('b', { handoffTimeoutMs: 1000 }) // only the timeout of the owner counts
    await net.advance(1000)
    void a.job.close()
    expect(await net.until(() => b.job.isRunning, 3200)).toBeGreaterThanOrEqual(3000)
  })

  it('warns on its own member about a task that ignores its signal', async () => {
    const { net, add } = createCluster()
    const { node, job } = await add('a', { tags: { role: 'cron' }, task: () => new Promise(() => {}) })
    node.setTags({ role: 'cron' })
    await net.until(() => job.isRunning)
    node.setTags({})
    expect(await net.settle(once(node, 'warning'), 11_000)).toMatchObject([{ code: 'ERR_HANDOFF_TIMEOUT' }])
  })

  it('stays on a member that was paused while it was alone', async () => {
    const { net, add, start, running } = createCluster()
    const first = await start(1)
    net.block(first.node, 5000)
    await net.advance(6000)
    for (let i = 1; i < 8; i++) await add(`n${i}`)
    await net.advance(5000)
    expect(running().map(({ node }) => node.name)).toEqual(['n0'])
  })

  it('does not start the task if a listener of "start" closes the singleton', async () => {
    const { net, log, add } = createCluster()
    const { job } = await add('a')
    job.on('start', () => void job.close())
    await net.advance(1000)
    expect(log).toEqual([])
  })

  it('waits in close() for as long as handoffTimeoutMs allows, and warns if it is asked to wait less', async () => {
    for (const timeoutMs of [undefined, 1000]) {
      const { net, add } = createCluster()
      const task: SingletonTask = ({ signal }) => once(signal, 'abort').then(() => net.sleep(25_000))
      const a = await add('a', { task, handoffTimeoutMs: 60_000 })
      await net.advance(1000)
      const b = await add('b', { handoffTimeoutMs: 60_000 })
      await net.advance(1000)
      const warnings: string[] = []
      a.node.on('warning', ({ code }) => warnings.push(code))
      void a.job.close(timeoutMs === undefined ? {} : { timeoutMs })
      const hasOverlapped = (await net.until(() => b.job.isRunning, 26_000, 100)) < 25_000
      expect([hasOverlapped, warnings]).toEqual(timeoutMs === undefined ? [false, []] : [true, ['ERR_UNCONFIRMED']])
    }
  })

  it('aborts the task when the node closes', async () => {
    const { log, start } = createCluster()
    const { node, job } = await start(1)
    const stopped = once(job, 'stop')
    void node.close()
    expect(await stopped).toMatchObject([{ code: 'ERR_CLOSED' }])
    expect(log).toHaveLength(1)
  })
})

it.for([
  [10_000, true],
  [20_000, false],
] as const)(
  'a singleton without requireQuorum runs once while a switch is down for %i ms (a worker restarts: %s)',
  async ([ms, restarts]) => {
    const { net, add, log, running } = createCluster()
    const workers: HearsayNode[] = []
    for (const name of ['a0', 'a1', 'b0', 'b1', 'c0', 'c1'])
      workers.push((await add(name, AVAILABLE, { zone: name[0] as string })).node)
    await net.advance(10_000)
    const zoneOf = ({ name }: HearsayNode): unknown => name[0]
    for (const zone of ['a', 'b'])
      net.partition(
        workers.filter((node) => zoneOf(node) === zone),
        workers.filter((node) => zoneOf(node) !== zone),
      )
    net.setTimeout(() => net.heal(), ms)
    await net.advance(1000)
    if (restarts) {
      const worker = workers.findLast(
        (node) => zoneOf(node) !== zoneOf((running()[0] as Candidate).node),
      ) as HearsayNode
      net.crash(worker)
      const successor = await net.restart(worker, { plugins: [singleton()] })
      successor.singleton('job', ({ signal }) => (log.push('overlap'), once(signal, 'abort')), AVAILABLE)
    }
    const before = log.length
    await net.advance(ms + 10_000)
    expect(log.slice(before)).toEqual([])
  },
)
