import { describe, expect, it } from 'vitest'
import { createProbes, type NodeOptions } from '../../index.ts'
import { ring, singleton } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { useOneHost } from '../../../../../test/support/one-host.ts'

type StartOptions = Pick<NodeOptions, 'name' | 'join' | 'partition' | 'pauseToleranceMs' | 'snapshot' | 'dataDir'>

/** Creates a network whose nodes each have a quorum ring, a quorum singleton and probes. */
function votingCluster(partition: NonNullable<NodeOptions['partition']>, seed = 1, loss = 0) {
  const net = virtualNetwork({ seed, loss, plugins: [ring(), singleton()] })
  type Node = (typeof net.nodes)[number]
  const working = new Set<Node>()
  const warnings: string[] = []
  const open = (node: Node) => {
    const task = ({ signal }: { signal: AbortSignal }): Promise<unknown> => {
      working.add(node)
      return new Promise((resolve) => signal.addEventListener('abort', () => resolve(working.delete(node))))
    }
    const job = node.singleton('billing', task, { requireQuorum: true })
    const accounts = node.ring('accounts', { requireQuorum: true, handle: () => 1 })
    node.on('warning', ({ message }) => warnings.push(message))
    return { job, accounts, probes: createProbes(node, { waitFor: [job, accounts] }), bareProbes: createProbes(node) }
  }
  const opened = new Map<Node, ReturnType<typeof open>>()
  net.onNode((node) => void opened.set(node, open(node)))
  const appOf = (node: Node) => opened.get(node) as ReturnType<typeof open>
  const runners = (): Node[] => net.nodes.filter((node) => working.has(node))
  let overlapMs = 0
  net.setInterval(() => (overlapMs += runners().length > 1 ? 50 : 0), 50)
  let started = 0
  const start = (options: StartOptions = {}): Promise<Node> =>
    net.createNode({ name: `n${started++}`, join: net.nodes.map(({ address }) => address), partition, ...options })
  /** Waits for the readiness probes, and returns how long that took. */
  const untilReady = (nodes: readonly Node[] = net.nodes): Promise<number> =>
    net.until(() => nodes.every((node) => appOf(node).probes.ready().ok), 60_000, 50)
  return {
    net,
    warnings,
    appOf,
    runners,
    start,
    untilReady,
    overlapMs: () => overlapMs,
    /** Starts nodes, and waits until the task runs and all nodes vote. */
    grow: async (count: number, options?: StartOptions): Promise<Node[]> => {
      for (let i = 0; i < count; i++) await start(options)
      const isFormed = (): boolean => net.nodes.every((node) => node.partition?.view.members === net.nodes.length)
      await net.until(() => isFormed() && runners().length === 1, 60_000, 100)
      return [...net.nodes]
    },
  }
}

/** A node of a {@link votingCluster}. */
type VotingNode = ReturnType<typeof votingCluster>['net']['nodes'][number]
type Three = [VotingNode, VotingNode, VotingNode]

function inMajority(nodes: readonly VotingNode[]): string[] {
  return nodes.filter(({ partition }) => partition?.view.quorumStatus === 'majority').map(({ name }) => name)
}

const KEYS = Array.from({ length: 40 }, (_, i) => `account-${i}`)

describe('a node that is ready', () => {
  // regression: one-lost-machine-after-a-restart-ends-the-quorum
  it.each(['job', 'accounts', 'bareProbes'] as const)('has its vote, by the word of its %s', async (signal) => {
    const { net, grow, appOf, runners } = votingCluster({ expected: 3 })
    const [a, b, c] = (await grow(3)) as Three
    await net.settle(b.leave())
    const app = appOf(await net.restart(b))
    const startedAt = net.now
    if (signal === 'bareProbes') await net.until(() => app.bareProbes.ready().ok, 60_000, 10)
    else await net.settle(app[signal].ready())
    expect(net.now - startedAt).toBeLessThan(3000)
    net.cutPower(c)
    await net.advance(40_000)
    expect([runners().length, a.partition?.view.members]).toEqual([1, 2])
  })

  it('has taken the vote of the machine that it replaces', async () => {
    const { net, grow, start, untilReady, runners } = votingCluster({ expected: 3 })
    for (const node of await grow(3)) {
      net.cutPower(node)
      await untilReady([await start()])
    }
    await net.until(() => runners().length === 1, 10_000, 100)
  })

  it('stays ready in a minority, unless it waits for handles that need a quorum', async () => {
    const { net, grow, start, appOf } = votingCluster({ expected: 5 })
    const [a, ...others] = (await grow(5)) as Three
    await net.advance(1000)
    net.partition([a], others)
    await net.advance(30_000)
    const late = await start({ join: a.address })
    net.partition([late], others)
    await net.advance(30_000)
    expect([a, late].map((node) => appOf(node).bareProbes.ready().status)).toEqual([200, 503])
    expect([appOf(a).probes.ready().status, appOf(a).probes.live().status]).toEqual([503, 200])
  })

  it('can serve requests if the first nodes start within seconds of each other', async () => {
    const { net, start, appOf } = votingCluster({ expected: 3 })
    const first = await start()
    for (let i = 0; i < 2; i++) net.setTimeout(() => void start(), 3000)
    await net.until(() => appOf(first).probes.ready().ok, 60_000, 50)
    expect(await net.settle(appOf(first).accounts.request('key'))).toBe(1)
  })

  it('lets an orchestrator start the first cluster one node at a time', async () => {
    const { net, start, untilReady, appOf } = votingCluster({ expected: 3 })
    for (let i = 0; i < 2; i++) await untilReady([await start()])
    const earlier = [...net.nodes]
    const last = await start()
    await net.until(() => {
      expect(earlier.map((node) => appOf(node).probes.ready().status)).toEqual([200, 200])
      return appOf(last).bareProbes.ready().ok
    })
    expect(last.partition?.view).toMatchObject({ quorumStatus: 'majority', members: 3 })
  })
})

describe('a node in a crash loop', () => {
  // regression: crash-loop-freezes-the-voters
  it.each([
    { everyMs: 3000, isReplaced: false },
    { everyMs: 6000, isReplaced: true }, // long enough to become a voter each time
  ])('does not keep lost voters from being removed (every $everyMs ms)', async ({ everyMs, isReplaced }) => {
    const { net, grow, start, runners, overlapMs } = votingCluster({ expected: 3 })
    const [a, b, c] = (await grow(4)) as Three
    let looping = (await grow(1)).at(-1) as VotingNode
    const loop = async (ms: number): Promise<void> => {
      for (let waited = 0; waited < ms; waited += everyMs) {
        looping = await net.restart(looping)
        await net.advance(everyMs)
      }
    }
    for (const node of [b, c]) {
      await loop(30_000)
      net.cutPower(node)
      if (isReplaced) await start()
    }
    await loop(30_000)
    await net.advance(20_000)
    expect(a.partition?.view).toMatchObject({ quorumStatus: 'majority', members: net.nodes.length, missing: [] })
    expect([runners().length, overlapMs()]).toEqual([1, 0])
  })

  it('does not keep the first cluster from forming', async () => {
    const { net, start, runners } = votingCluster({ expected: 3 })
    for (let i = 0; i < 3; i++) await start()
    let looping = await start()
    for (let i = 0; i < 8; i++) {
      await net.advance(3000)
      looping = await net.restart(looping)
    }
    expect(runners()).toHaveLength(1)
  })
})

describe('a rolling deploy', () => {
  const LONG = { expected: 3, periodMs: 5000, missingAfterMs: 15_000 }

  // regression: longer-lease-rollout-blacks-out-keys
  it.each([
    { from: { expected: 3 }, to: LONG },
    { from: LONG, to: { expected: 3 } },
    { from: { expected: 3 }, to: { expected: 3, periodMs: 30_000, missingAfterMs: 120_000 } },
    { from: { expected: 3, periodMs: 200, missingAfterMs: 1000 }, to: { expected: 5 } },
  ])('changes $from to $to', async ({ from, to }) => {
    const { net, grow, start, untilReady, appOf, overlapMs } = votingCluster(from)
    for (const old of await grow(4)) {
      const node = await start({ partition: to })
      await untilReady([node])
      await net.settle(old.leave())
      const statuses = new Set<unknown>()
      for (let second = 0; second < 40; second++) {
        await net.advance(1000)
        for (const { partition } of net.nodes)
          statuses.add(`${partition?.view.quorumStatus} ${partition?.view.missing.join()}`)
      }
      expect([...statuses]).toEqual(['majority '])
      await net.settle(Promise.all(KEYS.map((key) => appOf(node).accounts.request(key))))
    }
    expect(overlapMs()).toBe(0)
  })

  it('respects a longer lease than its own', async () => {
    const { net, grow, start, untilReady, runners, overlapMs } = votingCluster(LONG)
    const old = await grow(3)
    const [owner] = runners() as [VotingNode]
    for (const node of old.filter((other) => other !== owner)) {
      await untilReady([await start({ partition: { expected: 3, missingAfterMs: 4000 } })])
      await net.settle(node.leave())
    }
    net.partition(
      [owner],
      net.nodes.filter((node) => node !== owner),
    )
    await net.until(() => runners().some((node) => node !== owner), 30_000, 50)
    await net.advance(1000)
    expect(overlapMs()).toBe(0)
  })
})

describe('a cluster whose size differs from expected', () => {
  it.each([
    { expected: 3, size: 5, batch: 2, seed: 1 },
    { expected: 3, size: 5, batch: 4, seed: 2 },
    { expected: 3, size: 2, batch: 1, seed: 3 },
    { expected: 3, size: 1, batch: 0, seed: 4 },
    { expected: 5, size: 3, batch: 2, seed: 5 },
  ])(
    'survives deploys with $size of $expected nodes, in batches of $batch',
    async ({ expected, size, batch, seed }) => {
      const { net, grow, start, untilReady, runners, overlapMs } = votingCluster({ expected }, seed, 0.02)
      const leave = (nodes: VotingNode[]): Promise<unknown> =>
        net.settle(Promise.all(nodes.map((node) => node.leave())))
      await grow(expected)
      await leave((await grow(Math.max(0, size - expected))).slice(size))
      for (let round = 0; round < 3; round++) {
        await leave(net.nodes.slice(0, batch))
        for (let i = 0; i < batch; i++) await start()
        await untilReady()
        const old = [...net.nodes]
        for (const _ of old) await start()
        await untilReady()
        await leave(old)
        if (size < 3) continue
        net.cutPower(net.nodes[round] as VotingNode)
        await untilReady([await start()])
      }
      await net.until(() => runners().length === 1, 10_000, 100)
      expect(overlapMs()).toBe(0)
    },
  )

  it('replaces a killed process after it has shrunk to two', async () => {
    useOneHost()
    const { net, grow, start, untilReady, runners } = votingCluster({ expected: 3 })
    const [, b, c] = (await grow(3)) as Three
    await net.settle(c.leave())
    await net.advance(10_000)
    net.crash(b)
    await untilReady([await start()])
    await net.until(() => runners().length === 1, 10_000, 100)
  })

  it('names the call that lets it start with fewer nodes', async () => {
    const { net, start, runners, warnings } = votingCluster({ expected: 3 })
    const [a] = [await start(), await start()]
    await net.advance(60_000)
    const advice = expect.stringMatching(/hearsay take-over.*forgetMissing\(\)/)
    expect([a.findings(), warnings]).toMatchObject([[{ code: 'ERR_NO_QUORUM', advice }], [advice, advice]])
    expect(runners()).toHaveLength(1) // only strict mode makes a singleton wait
    a.partition?.forgetMissing()
    await net.until(() => net.nodes.every(({ partition }) => partition?.view.quorumStatus === 'majority'), 3000, 100)
  })

  it.each([{}, { snapshot: '/snapshot' }])('reports each extra voter that outlasts a deploy (%o)', async (options) => {
    const { net, grow } = votingCluster({ expected: 3 })
    const tooLow = (size: number) => [{ code: 'ERR_EXPECTED_TOO_LOW', advice: expect.stringContaining(`${size}`) }]
    const [a] = (await grow(4, options)) as Three
    expect(a.findings()).toEqual([])
    await net.advance(61_000)
    expect(a.findings()).toMatchObject(tooLow(4))
    await grow(1, options)
    expect(net.nodes[4]?.findings()).toMatchObject(tooLow(5))
  })
})

describe('voters that are down for longer than forgetMs', () => {
  // regression: quorum-after-an-hour
  it.each(['restart', 'are replaced'])('restore the majority when they %s', async (how) => {
    const { net, grow, start, runners } = votingCluster({ expected: 3, forgetMs: 30_000 })
    const [a, ...lost] = (await grow(3)) as Three
    for (const node of lost) net.cutPower(node)
    await net.advance(50_000)
    expect(a.partition?.view.missing).toEqual(['n1', 'n2'])
    for (const node of lost) await (how === 'restart' ? net.restart(node) : start())
    await net.until(() => runners().length === 1 && a.partition?.view.quorumStatus === 'majority', 60_000, 100)
  })
})

describe('the third of three voters', () => {
  // regression: machine-lost-during-deploy
  it.each([1, 2])('votes as soon as it has restarted, so that voter %i may be lost', async (lost) => {
    const { net, grow, runners, overlapMs } = votingCluster({ expected: 3 })
    const nodes = (await grow(3)) as Three
    await net.settle(nodes[0].leave())
    await net.restart(nodes[0], { join: nodes.map(({ address }) => address) })
    await net.advance(300)
    net.cutPower(nodes[lost] as VotingNode)
    await net.advance(40_000)
    expect([runners().length, overlapMs()]).toEqual([1, 0])
  })

  it('does not bring a fourth that may crash together with it', async () => {
    const { net, grow, start, runners } = votingCluster({ expected: 2 })
    await grow(2)
    const added = [await start(), await start()]
    await net.advance(1500)
    for (const node of added) net.cutPower(node)
    await net.advance(40_000)
    expect(runners()).toHaveLength(1)
  })
})

describe('nodes that restart with data directories', () => {
  const join = ['10.0.0.0:7946', '10.0.0.1:7946', '10.0.0.2:7946']
  const options = { join, dataDir: '/data' }

  /** Grows a cluster from three to five nodes, and cuts the power of the three seeds one by one. */
  async function loseSeeds() {
    const cluster = votingCluster({ expected: 3 })
    await cluster.grow(3, options)
    const nodes = await cluster.grow(2, options)
    const seeds = nodes.slice(0, 3)
    const others = nodes.slice(3)
    for (const node of seeds) {
      cluster.net.cutPower(node)
      await cluster.net.advance(25_000)
    }
    return { ...cluster, seeds, others }
  }

  // regression: two-majorities
  it('form no majority while their former voters may have one', async () => {
    const { net, seeds, others, runners, overlapMs, appOf } = await loseSeeds()
    const heal = net.partition(seeds, others)
    for (let restarts = 0; restarts < 2; restarts++) {
      for (const node of restarts === 0 ? seeds : net.nodes.filter((each) => !others.includes(each)))
        await net.restart(node)
      await net.advance(50_000)
    }
    expect([runners().length, overlapMs(), inMajority(net.nodes)]).toEqual([1, 0, ['n3', 'n4']])
    expect(net.nodes.find(({ name }) => name === 'n2')?.findings()).toContainEqual({
      code: 'ERR_NO_QUORUM',
      message: expect.stringMatching(/n3 .*, n4 /),
      advice: expect.stringContaining('hearsay take-over'),
    })
    // Otherwise an orchestrator would never start the others.
    await net.until(() => net.nodes.every((node) => appOf(node).bareProbes.ready().ok), 60_000, 50)
    heal()
    await net.until(() => net.nodes.every(({ partition }) => partition?.view.members === 5), 90_000, 100)
  })

  it('still remember them after a vote that has failed', async () => {
    const { net, seeds, others, start, runners, overlapMs } = await loseSeeds()
    net.partition(seeds, others)
    for (const node of seeds) await net.restart(node)
    await net.advance(45_000)
    net.cutPower(net.nodes.find(({ name }) => name === 'n2') as VotingNode)
    net.partition([await start(options)], others)
    await net.advance(45_000)
    expect([runners().length, overlapMs()]).toEqual([1, 0])
  })

  it('form a majority if those voters are forgotten', async () => {
    const { net, seeds, others, runners } = await loseSeeds()
    for (const node of others) net.crash(node)
    for (const node of seeds) await net.restart(node)
    await net.advance(50_000)
    expect([runners(), inMajority(net.nodes)]).toEqual([[], []])
    net.nodes[0]?.partition?.forgetMissing()
    await net.until(() => runners().length === 1 && inMajority(net.nodes).length === 3, 10_000, 100)
  })

  it('form a majority after a power cut, without one machine and those that were lost before', async () => {
    const { net, grow } = votingCluster({ expected: 4 })
    const nodes = await grow(6, options)
    for (const node of nodes.splice(4)) net.cutPower(node)
    await net.advance(25_000)
    for (const node of nodes) net.cutPower(node)
    for (const node of nodes.slice(1)) await net.restart(node)
    await net.until(() => inMajority(net.nodes).length === 3, 60_000, 100)
  })
})

describe('two clusters', () => {
  // regression: restarted-seeds-form-a-second-majority
  it.each([1, 2, 3])('agree on one set of voters as soon as they meet (seed %i)', async (seed) => {
    const { net, grow, start, runners } = votingCluster({ expected: 3 }, seed)
    const [a] = (await grow(3)) as Three
    const x = await start({ join: [] })
    for (let i = 0; i < 2; i++) await start({ join: x.address })
    await net.until(() => runners().length === 2, 20_000, 100)
    await net.settle(x.join(a.address))
    await net.until(() => runners().length < 2, 1000, 50)
    await net.until(() => net.nodes.every(({ partition }) => partition?.view.members === 6), 3000, 50)
    await net.until(() => runners().length === 1, 10_000, 50)
  })
})
