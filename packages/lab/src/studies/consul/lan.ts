import type { StudyContext, StudyNetwork } from '../study.ts'
import { preformedNodes } from '../../layers/preformed-node.ts'
import { LayerCluster } from '../../layers/layer-cluster.ts'
import { type DiscoveryNode, expose, lanOptions, LoadBalancer } from './app.ts'
import { Observations, TIMEOUT_MS } from './observe.ts'

/** The parameters of the scenarios in one datacenter. */
export type LanParameter = 'services' | 'changes' | 'checkIntervalMs' | 'probeIntervalMs' | 'poolNodes' | 'loss'

/** The results for one datacenter. Each list holds durations in seconds, one for each service instance. */
export interface LanResult extends Record<'visible' | 'serviceRemoved' | 'hostRemoved' | 'recovered', number[]> {
  readonly observations: Observations
  readonly bytesPerSecond: number
  /**
   * The results for the baseline. Each value is a number of members. `stale` counts the
   * members that still listed an instance after its host had failed.
   */
  readonly sketch: Record<'seen' | 'missed' | 'stale', number>
}

const SKETCH_TARGETS = 3

/**
 * Runs the scenario for one datacenter. It registers service instances and makes their health checks fail. Then it
 * disconnects their hosts, and later reconnects them.
 */
export async function runLan(context: StudyContext<LanParameter>, net: StudyNetwork): Promise<LanResult> {
  const { nodes: count, services, changes, checkIntervalMs: intervalMs, probeIntervalMs } = context.parameters
  const random = context.random('lan')
  const swim = { probeIntervalMs, probeTimeoutMs: probeIntervalMs / 2 }
  const nodes = await net.createCluster(count, () => ({ ...lanOptions('dc1'), swim }))
  const observations = new Observations(net)
  for (const node of nodes)
    for (let i = 0; i < services; i++) expose(node, net, { name: `service-${i}`, intervalMs, check() {} })
  const isComplete = ({ catalog }: DiscoveryNode): boolean =>
    [...catalog.view.services().keys()].flatMap((name) => catalog.view.instances(name)).length === count * services
  await observations.until(nodes, isComplete, 250)

  context.progress(0.2, 'registering and failing instances')
  const hosts = random.sample(nodes, Math.min(changes, Math.floor(count / 3)))
  const balancers = nodes.map((node) => ({ node, balancer: new LoadBalancer(node, 'orders', { failover: 0 }) }))
  const others = balancers.filter(({ node }) => !hosts.includes(node))
  const untilListed = (host: DiscoveryNode, isListed: boolean, everyMs?: number): Promise<number> =>
    observations.until(
      others,
      ({ balancer }) => balancer.instances.some(({ node }) => node.name === host.name) === isListed,
      everyMs,
    )
  const forAllHosts = (measure: (host: DiscoveryNode) => Promise<number>): Promise<number[]> =>
    Promise.all(hosts.map(measure))

  const broken = new Set<DiscoveryNode>()
  const visible = await forAllHosts(async (host) => {
    const check = (): void => {
      if (broken.has(host)) throw new Error('connection refused')
    }
    await net.sleep(random.float(0, intervalMs))
    expose(host, net, { name: 'orders', port: 8080, intervalMs, check })
    return untilListed(host, true, 1)
  })
  const bytesBefore = net.virtual?.counters.bytes ?? 0
  const startedAt = net.now
  for (const host of hosts) broken.add(host)
  const serviceRemoved = await forAllHosts((host) => untilListed(host, false, 20))
  const bytes = (net.virtual?.counters.bytes ?? 0) - bytesBefore
  const bytesPerSecond = (1000 * bytes) / count / Math.max(1, net.now - startedAt)
  broken.clear()
  await forAllHosts((host) => untilListed(host, true, 20))

  context.progress(0.3, 'cutting off hosts')
  const sketch = startSketch(nodes, (items) => random.sample(items, SKETCH_TARGETS))
  const [first] = hosts as [DiscoveryNode]
  await sketch.register(first)
  const sketchObservations = new Observations(net, 0)
  await sketchObservations.until(nodes, (node) => sketch.lists(node, first))
  const heals = hosts.map((host) => net.partition([host], nodes.toSpliced(nodes.indexOf(host), 1)))
  const hostRemoved = await forAllHosts((host) => untilListed(host, false, 50))
  const sketchStale = others.filter(({ node }) => sketch.lists(node, first)).length
  for (const heal of heals) heal()
  const recovered = await forAllHosts((host) => untilListed(host, true, 50))
  const sketchResult = { seen: sketchObservations.seen, missed: sketchObservations.missed, stale: sketchStale }
  return { observations, visible, serviceRemoved, hostRemoved, recovered, bytesPerSecond, sketch: sketchResult }
}

/**
 * Sets up the baseline's service discovery. Each service registration is sent once, to a
 * few members. The registration is never forwarded and never expires. This study assumes that the receivers treat the
 * instance as healthy.
 */
function startSketch(nodes: readonly DiscoveryNode[], targetsOf: (nodes: DiscoveryNode[]) => DiscoveryNode[]) {
  const listed = new Map(nodes.map((node) => [node, new Set<string>()]))
  for (const [node, hosts] of listed) node.handle('register', (_, { from }) => void hosts.add(from))
  return {
    register: (host: DiscoveryNode) =>
      Promise.allSettled(
        [host, ...targetsOf(nodes.filter((node) => node !== host))].map(({ name }) =>
          host.request(name, 'register', ''),
        ),
      ),
    lists: (node: DiscoveryNode, host: DiscoveryNode): boolean => listed.get(node)?.has(host.name) === true,
  }
}

/**
 * Disconnects hosts from a large cluster, one at a time. For each host, returns the seconds until all members declared
 * it failed. The nodes run only SWIM, because the catalog would add no delay.
 */
export async function runLargePool(context: StudyContext<LanParameter>): Promise<number[]> {
  const { poolNodes: nodes, probeIntervalMs, changes, loss } = context.parameters
  context.progress(0.4, `failing hosts among ${nodes} members`)
  const mount = preformedNodes(nodes, { probeIntervalMs, probeTimeoutMs: probeIntervalMs / 2 })
  const cluster = new LayerCluster({ seed: context.seed, nodes, trace: 'off', network: { loss } }, mount).start()
  const { sim, layers } = cluster
  const seconds: number[] = []
  sim.run(probeIntervalMs)
  for (let victim = 0; victim < Math.min(changes, Math.floor(nodes / 3)); victim++) {
    const startedAt = sim.now
    sim.nodes[victim]?.pause() // silent, whereas a crashed process refuses connections
    const isKnown = (): boolean => layers.every(({ swim }, i) => i <= victim || swim.liveCount < nodes - victim)
    sim.runUntil(isKnown, TIMEOUT_MS, 100)
    seconds.push((sim.now - startedAt) / 1000)
    await context.checkpoint()
  }
  return seconds
}
