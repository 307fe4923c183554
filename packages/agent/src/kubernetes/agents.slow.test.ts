import { setTimeout as sleep } from 'node:timers/promises'
import { describe, it, type TestContext } from 'vitest'
import { FakeApiServer } from '../../../../test/interop/kubernetes/fake-api-server.ts'
import { FakeCluster } from '../../../../test/interop/kubernetes/fake-cluster.ts'
import { exportedService, HTTP, manyAddresses, routesOf, sliceOf } from '../../../../test/interop/kubernetes/objects.ts'
import { freePort } from '../../../../test/support/free-ports.ts'
import { freePorts } from '../../../../test/support/free-ports.ts'
import { HEARSAY } from '../../../../test/support/project.ts'
import { runProgram } from '../../../../test/support/run-program.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../agent.ts'
import { diagnose } from '../diagnosis/doctor.ts'
import { gatherFindings } from '../diagnosis/findings.ts'
import type { KubernetesOptions } from './options.ts'

const WEB = 'web-clusterset'
const FAST = { profile: 'local', serf: { leavePropagateMs: 10 }, bind: '127.0.0.1:0', http: false } as const

/** Agents of one datacenter, and fake clusters. Everything is closed with the test. */
class World {
  readonly #context: TestContext
  readonly #agents: Agent[] = []

  constructor(context: TestContext) {
    this.#context = context
  }

  async serve(cluster: FakeCluster): Promise<FakeApiServer> {
    const server = await new FakeApiServer(cluster).listen()
    this.#context.onTestFinished(() => server[Symbol.dispose]())
    return server
  }

  async agent(
    name: string,
    server?: FakeApiServer,
    options: KubernetesOptions = {},
    others: AgentOptions = {},
  ): Promise<Agent> {
    const join = this.#agents.filter(({ node }) => !node.isClosed).map(({ node }) => node.address)
    const kubernetes = server && { export: true, import: true, kubeconfig: server.kubeconfig, ...options }
    const bind = `127.0.0.1:${await freePort()}` // so that it is still free for a restart
    const agent = await createAgent({ ...FAST, name, bind, join, kubernetes, ...others })
    this.#context.onTestFinished(() => agent.close())
    this.#agents.push(agent)
    return agent
  }
}

const webCluster = (...addresses: string[]): FakeCluster =>
  new FakeCluster(exportedService('web'), sliceOf('web', addresses))
const findings = ({ node }: Agent): string =>
  node
    .findings()
    .map(({ code, message }) => `${code}: ${message}`)
    .join('\n')
const healthy = ({ node }: Agent): string[] =>
  node.catalog.view
    .instances('web-shop')
    .filter(({ status }) => status === 'passing')
    .map(({ host }) => host)

async function until(what: () => unknown, expected: unknown): Promise<void> {
  const matches = (): boolean =>
    expected instanceof RegExp ? expected.test(String(what())) : JSON.stringify(what()) === JSON.stringify(expected)
  await waitUntil(`${String(what)} is ${String(expected)}`, matches, { seen: what, timeoutMs: 60_000 })
}

function untilRouted(cluster: FakeCluster, ...addresses: string[]): Promise<void> {
  return until(
    () => routesOf(cluster.slices, WEB),
    addresses.map((address) => `http ${address} 8080`),
  )
}

/** Returns a function that tells whether a route has been missing at any moment since this call. */
function watchRoute(cluster: FakeCluster, service: string, route: string): () => boolean {
  let hasVanished = false
  cluster.listeners.add(() => void (hasVanished ||= !routesOf(cluster.slices, service).includes(route)))
  return () => hasVanished
}

describe.concurrent('agents in Kubernetes', () => {
  it('continue a watch that ends, and list again after 410 Gone', async (context) => {
    const world = new World(context)
    const cluster = webCluster('10.1.0.1')
    const server = await world.serve(cluster)
    const agent = await world.agent('a', server, { import: false })
    const lists = (): number => server.requests.filter((request) => request === 'list endpointslices').length
    await until(() => healthy(agent), ['10.1.0.1'])
    server.endWatches()
    cluster.put(sliceOf('web', ['10.1.0.2']))
    await until(() => healthy(agent), ['10.1.0.2'])
    context.expect(lists()).toBe(1)
    server.endWatches()
    cluster.remove('endpointslices', 'web-a')
    server.compact()
    await until(() => healthy(agent), [])
    context.expect([lists(), agent.status().warnings]).toEqual([2, []])
    context.expect(server.requests.filter((request) => !/^(?:list|watch)/.test(request))).toEqual([])
  })

  it("keep a Service's name on its port when another port is added above it", async (context) => {
    const world = new World(context)
    const metrics = { name: 'metrics', port: 9090, protocol: 'TCP' }
    const cluster = new FakeCluster(
      exportedService('web', [{ ...HTTP, name: '' }]),
      sliceOf('web', ['10.1.0.1'], [{ ...HTTP, name: '', port: 8080 }]),
    )
    const server = await world.serve(cluster)
    const ports = ({ node }: Agent): unknown =>
      ['web-shop', 'web-shop-metrics'].map((name) => node.catalog.view.instances(name).map(({ port }) => port))
    const b = await world.agent('b', server, { import: false })
    await until(() => ports(b), [[8080], []])
    cluster.put(exportedService('web', [metrics, HTTP]))
    cluster.put(sliceOf('web', ['10.1.0.1'], [metrics, { ...HTTP, port: 8080 }]))
    await until(() => findings(b), /shop\/web.*hearsay\/port=http/)
    await until(() => ports(b), [[8080], [9090]])
    const a = await world.agent('a', server, { import: false })
    await until(() => findings(a), /hearsay\/port=http/)
    await b.close()
    await until(() => ports(a), [[8080], [9090]])
  })

  it('name the missing RBAC rule, and recover when it is added', async (context) => {
    const world = new World(context)
    const cluster = webCluster('10.1.0.1')
    const server = await world.serve(cluster)
    server.forbidden.add('watch endpointslices').add('create services')
    const agent = await world.agent('a', server)
    await until(
      () => findings(agent),
      /_API.*apiGroups: \[discovery.k8s.io\], resources: \[endpointslices\], verbs: \[watch\]/,
    )
    server.forbidden.delete('watch endpointslices')
    await until(() => findings(agent), /^[^\n]*apiGroups: \[""\], resources: \[services\], verbs: \[create\] }$/)
    server.forbidden.clear()
    await untilRouted(cluster, '10.1.0.1')
    await until(() => findings(agent), '')
  })

  it('keep remote backends while the exporter and the importer restart and lose their API servers', async (context) => {
    const world = new World(context)
    const east = webCluster('10.1.0.1')
    const west = webCluster('10.2.0.1')
    const eastServer = await world.serve(east)
    const westServer = await world.serve(west)
    const observer = await world.agent('observer')
    const exporter = await world.agent('east', eastServer)
    const importer = await world.agent('west', westServer)
    await untilRouted(west, '10.1.0.1', '10.2.0.1')
    const hasVanished = watchRoute(west, WEB, 'http 10.1.0.1 8080')
    await until(() => healthy(observer).length, 2)
    let wasUnlisted = false
    observer.node.catalog.view.subscribe(() => void (wasUnlisted ||= !healthy(observer).includes('10.1.0.1')))
    eastServer.setDown(true)
    await until(() => findings(exporter), /ERR_KUBERNETES_API/)
    eastServer.setDown(false)
    east.put(sliceOf('web', ['10.1.0.1', '10.1.0.2']))
    await untilRouted(west, '10.1.0.1', '10.1.0.2', '10.2.0.1')
    await exporter.leave({ restart: true })
    await until(() => observer.node.member('east')?.status, 'left')
    context.expect(wasUnlisted).toBe(false)

    await importer.close()
    west.remove('services', 'web')
    eastServer.setDown(true)
    await world.agent('east', eastServer, {}, { bind: exporter.node.address })
    await world.agent('west', westServer, {}, { bind: importer.node.address, restartGraceMs: 0 })
    await untilRouted(west, '10.1.0.1', '10.1.0.2') // the cleanup for west does not wait for east
    context.expect(hasVanished()).toBe(false)
  })

  it('expire the imports and the export of a cluster whose API server stays away, and restore them', async (context) => {
    const world = new World(context)
    const east = webCluster('10.1.0.1')
    const west = new FakeCluster()
    const server = await world.serve(east)
    await world.agent('east', server, { expireAfterMs: 1000 })
    const importer = await world.agent('west', await world.serve(west), { expireAfterMs: 1000 })
    await untilRouted(west, '10.1.0.1')
    server.setDown(true)
    await until(() => [routesOf(west.slices, WEB), healthy(importer)], [[], []])
    context.expect(importer.status().warnings.map(({ code }) => code)).toContain('ERR_KUBERNETES_STALE')
    server.setDown(false)
    await untilRouted(west, '10.1.0.1')
  })

  it('let another exporter take over from one that has lost the API server', async (context) => {
    const world = new World(context)
    const cluster = webCluster('10.1.0.1')
    const server = await world.serve(cluster)
    const first = await world.agent('a', server, { import: false, expireAfterMs: 2000 })
    await until(() => healthy(first), ['10.1.0.1'])
    const second = await world.agent('b', await world.serve(cluster), { import: false, expireAfterMs: 2000 })
    await until(() => second.node.members().length, 2)
    server.setDown(true)
    cluster.put(sliceOf('web', ['10.1.0.2']))
    await until(() => [healthy(first), healthy(second)], [['10.1.0.2'], ['10.1.0.2']])
  })

  it('keep the export listed while all exporters restart, and hand it over when only one does', async (context) => {
    const world = new World(context)
    const cluster = webCluster('10.1.0.1')
    const server = await world.serve(cluster)
    const observer = await world.agent('observer')
    const start = (name: string): Promise<Agent> =>
      world.agent(name, server, { import: false }, { restartGraceMs: 600_000 })
    const a = await start('a')
    const b = await start('b')
    const c = await start('c')
    const exporters = ({ node }: Agent): number =>
      node.catalog.view.instances('hearsay-kubernetes').filter(({ tags }) => tags.length > 0).length
    await until(() => [a, b, c, observer].map(exporters), [3, 3, 3, 3])
    await a.leave({ restart: true })
    cluster.put(sliceOf('web', ['10.1.0.2']))
    await until(() => healthy(observer), ['10.1.0.2'])
    await Promise.all([b.leave({ restart: true }), c.leave({ restart: true })])
    await until(() => ['b', 'c'].map((name) => observer.node.member(name)?.status), ['left', 'left'])
    context.expect(healthy(observer)).toEqual(['10.1.0.2'])
  })

  it('leave the writes to one importer, and write nothing when nothing changes', async (context) => {
    const world = new World(context)
    const cluster = webCluster('10.1.0.1')
    const first = await world.agent('a', await world.serve(cluster))
    await untilRouted(cluster, '10.1.0.1')
    const server = await world.serve(cluster)
    const second = await world.agent('b', server)
    await until(
      () => second.node.catalog.view.instances('hearsay-kubernetes').filter(({ tags }) => tags.length === 2).length,
      2,
    )
    cluster.put(sliceOf('web', ['10.1.0.2']))
    await untilRouted(cluster, '10.1.0.2')
    const version = cluster.events.length
    await sleep(400)
    context
      .expect([cluster.events.length, server.requests.filter((request) => request.startsWith('patch'))])
      .toEqual([version, []])
    await first.leave()
    cluster.put(sliceOf('web', ['10.1.0.3']))
    await untilRouted(cluster, '10.1.0.3')
  })

  it('report a conflict in every cluster, even in one that only exports', async (context) => {
    const world = new World(context)
    const east = webCluster('10.1.0.1')
    const west = new FakeCluster(
      exportedService('web', [{ ...HTTP, port: 81 }], { creationTimestamp: '2026-02-01T00:00:00Z' }),
    )
    const agents = [
      await world.agent('east', await world.serve(east)),
      await world.agent('west', await world.serve(west), { import: false }),
    ]
    await until(() => east.service(WEB)?.metadata.annotations?.['hearsay/conflict'], /the result is http:80/)
    const message = `shop/${WEB}: ${east.service(WEB)?.metadata.annotations?.['hearsay/conflict']}`
    for (const agent of agents) {
      await until(() => findings(agent), `ERR_KUBERNETES_CONFLICT: ${message}`)
      context.expect(agent.status().warnings).toMatchObject([{ code: 'ERR_KUBERNETES_CONFLICT', message }])
      context
        .expect(diagnose(await gatherFindings(agent.node)).at(-1))
        .toMatchObject({ check: 'kubernetes', verdict: 'warning', message })
    }
  })

  it('import a tagged service, and keep it while a restarted seed is alone', async (context) => {
    const world = new World(context)
    const cluster = new FakeCluster()
    const server = await world.serve(cluster)
    const importer = await world.agent('a', server)
    const machine = await world.agent('machine')
    machine.node.catalog.register({ name: 'db', address: '10.5.0.1', port: 5432, tags: ['kubernetes-import'] })
    await until(() => routesOf(cluster.slices, 'db'), ['tcp-5432 10.5.0.1 5432'])
    const hasVanished = watchRoute(cluster, 'db', 'tcp-5432 10.5.0.1 5432')
    await importer.leave()
    cluster.put(exportedService('web'), sliceOf('web', ['10.1.0.1']))
    const restarted = await world.agent('a', server, {}, { join: [] })
    await untilRouted(cluster, '10.1.0.1')
    context.expect(hasVanished()).toBe(false)
    await restarted.node.join([machine.node.address])
    machine.node.catalog.setStatus('db', 'critical')
    await until(() => routesOf(cluster.slices, 'db'), ['tcp-5432 !10.5.0.1 5432'])
    machine.node.catalog.deregister('db')
    await until(() => cluster.service('db'), undefined)
  })

  it('remove the last tagged service if it was removed while the importer was down', async (context) => {
    const world = new World(context)
    const cluster = new FakeCluster()
    const server = await world.serve(cluster)
    const machine = await world.agent('machine')
    const importer = await world.agent('a', server)
    machine.node.catalog.register({ name: 'db', address: '10.5.0.1', port: 5432, tags: ['kubernetes-import'] })
    await until(() => routesOf(cluster.slices, 'db'), ['tcp-5432 10.5.0.1 5432'])
    await importer.leave()
    machine.node.catalog.deregister('db')
    await world.agent('a', server)
    await until(() => cluster.service('db'), undefined)
  })

  it('leave the tagged services to the importer that sees more members, if they cannot gossip', async (context) => {
    const large = new World(context)
    const small = new World(context)
    const cluster = new FakeCluster()
    const server = await large.serve(cluster)
    const db = { name: 'db', port: 1, tags: ['kubernetes-import'] }
    await large.agent('b', server)
    ;(await large.agent('machine')).node.catalog.register({ ...db, address: '10.5.0.1' })
    await until(() => routesOf(cluster.slices, 'db'), ['tcp-1 10.5.0.1 1'])
    const isolated = await small.agent('a', server)
    isolated.node.catalog.register({ ...db, address: '10.5.0.2' })
    await until(() => findings(isolated), /ERR_KUBERNETES_CONFLICT: dc1\/catalog: the importer b/)
    await until(() => routesOf(cluster.slices, 'db'), ['tcp-1 10.5.0.1 1'])
  })

  it('keep the imports from another datacenter for their own period when the gateway is lost', async (context) => {
    const east = new World(context)
    const west = new World(context)
    const cluster = new FakeCluster()
    const federation = { expireAfterMs: 2000 }
    const [port] = await freePorts(1)
    const remote = { datacenter: 'east', federation, wan: { bind: `127.0.0.1:${port}` } }
    const { node } = await east.agent('east', await east.serve(webCluster('10.1.0.1')), {}, remote)
    node.catalog.register({ name: 'db', address: '10.5.0.1', port: 1, tags: ['kubernetes-import'], replicate: true })
    const wan = { bind: '127.0.0.1:0', join: [remote.wan.bind] }
    const gateway = await west.agent('gateway', undefined, {}, { datacenter: 'west', federation, wan })
    await west.agent('west', await west.serve(cluster), { expireAfterMs: 1000 }, { datacenter: 'west', federation })
    await untilRouted(cluster, '10.1.0.1')
    const patient = new FakeCluster()
    const importer = await west.agent('patient', await west.serve(patient), {}, { datacenter: 'west', federation })
    await until(() => routesOf(patient.slices, 'db'), ['tcp-1 10.5.0.1 1'])
    await untilRouted(patient, '10.1.0.1')
    await gateway.close()
    await untilRouted(cluster)
    for await (const [copy] of importer.node.federation.imports())
      if (copy?.state !== 'current' && copy?.state !== 'stale') break
    patient.put(exportedService('web'), sliceOf('web', ['10.3.0.1']))
    await untilRouted(patient, '10.1.0.1', '10.3.0.1')
    context.expect(routesOf(patient.slices, 'db')).toEqual(['tcp-1 10.5.0.1 1'])
  })

  it('keep the last export, and say why, when the catalog refuses a new one', async (context) => {
    const world = new World(context)
    const cluster = webCluster('10.1.0.1')
    const agent = await world.agent('a', await world.serve(cluster))
    await untilRouted(cluster, '10.1.0.1')
    const tags = Array.from({ length: 64 }, (_, i) => String(i).padEnd(255, 'x')).join()
    const annotations = { 'hearsay/export': 'true', 'hearsay/tags': tags }
    cluster.put(exportedService('big', [HTTP], { annotations }), sliceOf('big', manyAddresses(1100)))
    await until(() => findings(agent), /the export is not updated.*limit/)
    context.expect(healthy(agent)).toEqual(['10.1.0.1'])
    cluster.remove('services', 'big')
    cluster.put(sliceOf('web', ['10.1.0.2']))
    await untilRouted(cluster, '10.1.0.2')
  })

  it('say how to install the Kubernetes client', async ({ expect }) => {
    const module = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`
    const hook = module(
      `export const resolve = (id, context, next) => next(id.replace('@kubernetes', '@none'), context)`,
    )
    const hide = module(`import { register } from 'node:module'; register(${JSON.stringify(hook)})`)
    const flags = ['--bind', '127.0.0.1:0', '--http', 'off', '--kubernetes', 'export=true']
    const { code, stderr } = await runProgram(process.execPath, ['--import', hide, HEARSAY, 'agent', ...flags])
    expect([code > 0, stderr]).toEqual([true, expect.stringContaining('npm install @kubernetes/client-node')])
  })

  it.for<[unknown, RegExp]>([
    [{}, /set export or import/],
    [{ exprot: true }, /did you mean "export"/],
    [{ import: 'yes' }, /must be a boolean/],
    [{ import: true, namespace: 'A/b' }, /not the name of a namespace/],
    [{ import: true, expireAfterMs: 5 }, /at least 1000/],
    [{ import: true, kubeconfig: '/no/such/file' }, /kubernetes.kubeconfig.*ENOENT/],
  ])('refuse the options %j', async ([kubernetes, message], { expect }) => {
    const started = createAgent({ ...FAST, kubernetes: kubernetes as KubernetesOptions })
    await expect(started).rejects.toMatchObject({ code: 'ERR_BAD_OPTION', message: expect.stringMatching(message) })
  })
})
