import { CatalogTable } from 'hearsay/unstable/admin'
import type { Service, ServiceInstance, ServiceRegistration } from 'hearsay/plugins'
import { describe, expect, it } from 'vitest'
import { FakeCluster } from '../../../../test/interop/kubernetes/fake-cluster.ts'
import { exportedService, HTTP, manyAddresses, routesOf, sliceOf } from '../../../../test/interop/kubernetes/objects.ts'
import { dnsSettings } from '../dns/dns-options.ts'
import { TYPE } from '../dns/records.ts'
import { selectRecords } from '../dns/selection.ts'
import { exportCluster, EXPORTS, identify, manifestOf } from './export.ts'
import { type ImportPlan, planImports } from './import.ts'
import { DNS_LABEL, type KubeService, type KubeSlice } from './objects.ts'
import { readSources, type Source } from './sources.ts'

const EXPIRE_MS = 300_000
const WEB = 'web-clusterset'
const METRICS = { name: 'metrics', port: 9090, protocol: 'TCP' }
const WEB_NAME = { kind: 'service', service: 'web-shop', tag: undefined, datacenter: undefined } as const
const NEWER = { creationTimestamp: '2026-02-01T00:00:00Z' }

function listed(registrations: readonly ServiceRegistration[]): readonly ServiceInstance[] {
  const table = new CatalogTable('dc1', () => 0)
  const defaults = {
    address: '',
    port: 0,
    tags: [],
    meta: {},
    checks: [],
    weights: { passing: 1, warning: 1 },
    taggedAddresses: {},
  }
  const services = registrations.map((one) => ({ ...defaults, id: one.name, ...one }) as Service)
  table.set({ name: 'k', id: '', address: '10.96.0.1', meta: {}, taggedAddresses: {}, checks: [] }, services)
  return table.instancesOn('k')
}

/** Returns the source that a cluster with these objects is. */
function source(datacenter: string, ...objects: (KubeService | KubeSlice)[]): Source {
  const { services } = exportCluster(new FakeCluster(...objects))
  return readSources(datacenter, listed([...services, manifestOf(services, true)]), 'shop').sources[0] as Source
}

const web = (datacenter: string, ...addresses: string[]): Source =>
  source(datacenter, exportedService('web'), sliceOf('web', addresses))

class Importer {
  readonly cluster: FakeCluster
  now = Date.parse('2026-06-01T00:00:00Z')
  staleSince: ImportPlan['staleSince'] = new Map()

  constructor(cluster = new FakeCluster()) {
    this.cluster = cluster
  }

  plan(...sources: Source[]): ImportPlan {
    const { services, slices } = this.cluster
    const plan = planImports({
      services,
      slices,
      sources,
      now: this.now,
      expireAfterMs: EXPIRE_MS,
      staleSince: this.staleSince,
    })
    this.staleSince = plan.staleSince
    return plan
  }

  /** Applies plans until nothing is left to write. @returns The remaining problems. */
  settle(...sources: Source[]): string[] {
    for (let pass = 0; pass < 4; pass++) {
      const { writes, problems } = this.plan(...sources)
      if (writes.length === 0) return problems.map(({ message }) => message)
      for (const write of writes) expect(this.cluster.apply(write)).toBe(200)
    }
    throw new Error('the plan does not converge')
  }

  routes(service = WEB): string[] {
    return routesOf(this.cluster.slices, service)
  }
}

describe('the export', () => {
  const instancesOf = (...objects: (KubeService | KubeSlice)[]): string[] =>
    exportCluster(new FakeCluster(...objects))
      .services.filter(({ name }) => name !== EXPORTS)
      .map(
        ({ name, address, port, checks, replicate }) =>
          `${name} ${address} ${port} ${checks?.[0]?.status} ${replicate}`,
      )

  it('lists each port of each endpoint that declares it, with its readiness', () => {
    const slices = [sliceOf('web', ['10.0.0.1', '!10.0.0.2']), sliceOf('web', ['fd00::1'], [METRICS], 'b')]
    expect(instancesOf(exportedService('web', [HTTP, METRICS]), ...slices)).toEqual([
      'web-shop 10.0.0.1 8080 passing true',
      'web-shop 10.0.0.2 8080 critical true',
      'web-shop-metrics fd00::1 9090 passing true',
    ])
  })

  it('lists an endpoint once while it is in two slices, and takes unknown readiness for ready', () => {
    const unknown = { ...sliceOf('web', []), endpoints: [{ addresses: ['10.0.0.1'] }] }
    const objects = [exportedService('web'), unknown, sliceOf('web', ['!10.0.0.1'], undefined, 'b')]
    expect(instancesOf(...objects)).toEqual(['web-shop 10.0.0.1 8080 passing true'])
  })

  it('takes the name and the tags from annotations, and ignores other Services', () => {
    const annotations = { 'hearsay/export': 'true', 'hearsay/name': 'www', 'hearsay/tags': 'a, b=c' }
    const objects = [
      exportedService('web', [HTTP], { annotations }),
      exportedService('db', [HTTP], { annotations: {} }),
    ]
    const { services } = exportCluster(
      new FakeCluster(...objects, sliceOf('web', ['10.0.0.1']), sliceOf('db', ['10.0.0.2'])),
    )
    expect(services).toMatchObject([{ name: EXPORTS }, { name: 'www', tags: ['a', 'b=c'] }])
  })

  it('reports the Services that it cannot export, and exports the others', () => {
    const named = exportedService('bad', [HTTP], { annotations: { 'hearsay/export': 'true', 'hearsay/name': 'a b' } })
    const { services, problems } = exportCluster(
      new FakeCluster(named, exportedService('bare', []), exportedService('web')),
    )
    expect(services.map(({ id }) => id)).toEqual(['web.shop'])
    expect(problems).toMatchObject([
      { message: expect.stringMatching(/shop\/bad.*DNS label/) },
      { message: expect.stringMatching(/shop\/bare.*ports/) },
    ])
  })

  it('gives its name to the port that hearsay/port names, and refuses a port that does not exist', () => {
    const slice = sliceOf('web', ['10.0.0.1'], [{ ...HTTP, port: 8080 }, METRICS])
    const pinned = (port: string): KubeService =>
      exportedService('web', [METRICS, HTTP], { annotations: { 'hearsay/export': 'true', 'hearsay/port': port } })
    for (const port of ['http', '80'])
      expect(instancesOf(pinned(port), slice)).toEqual([
        'web-shop 10.0.0.1 8080 passing true',
        'web-shop-metrics 10.0.0.1 9090 passing true',
      ])
    expect(exportCluster(new FakeCluster(pinned('grpc'), slice))).toMatchObject({
      services: [],
      problems: [{ message: expect.stringContaining('hearsay/port') }],
    })
  })

  it("recalls which port has its name from its own cluster's import, if the catalog has forgotten", () => {
    const slice = sliceOf('web', ['10.0.0.1'], [{ ...HTTP, port: 8080 }, METRICS])
    const importer = new Importer(new FakeCluster(exportedService('web', [METRICS, HTTP]), slice))
    const own = identify(importer.cluster.service('kubernetes')).name
    const mainPort = (): unknown =>
      exportCluster(importer.cluster).services.find(({ name }) => name === 'web-shop')?.port
    importer.settle(web('dc2', '10.0.0.2'))
    expect(mainPort()).toBe(9090)
    importer.settle({ ...web('dc1', '10.0.0.1'), name: `dc1/${own}` })
    expect(mainPort()).toBe(8080)
  })

  it('shortens names to distinct DNS labels', () => {
    const objects = ['a', 'b'].flatMap((last) => {
      const name = 'x'.repeat(62) + last
      return [exportedService(name, [HTTP, METRICS]), sliceOf(name, ['10.0.0.1'], [HTTP, METRICS])]
    })
    const names = new Set(instancesOf(...objects).map((line) => line.split(' ')[0]))
    expect([...names]).toEqual(Array(4).fill(expect.stringMatching(DNS_LABEL)))
  })

  it('does not merge Services whose names happen to be the same', () => {
    const slice = sliceOf('web-shop', ['10.0.0.2'])
    const cluster = new FakeCluster(
      exportedService('web-shop', [HTTP], { ...NEWER, namespace: 'metrics' }),
      { ...slice, metadata: { ...slice.metadata, namespace: 'metrics' } },
      exportedService('web', [HTTP, METRICS], { creationTimestamp: '2026-01-01T00:00:00Z' }),
      sliceOf('web', ['10.0.0.1'], [METRICS]),
    )
    const { services, problems } = exportCluster(cluster)
    expect(services.filter(({ name }) => name !== EXPORTS)).toMatchObject([
      { name: 'web-shop-metrics', address: '10.0.0.1' },
      { name: expect.stringMatching(/^web-shop-metrics-\w{12}$/), address: '10.0.0.2' },
    ])
    expect(problems).toMatchObject([{ message: expect.stringMatching(/metrics\/web-shop.*shop\/web/) }])
  })

  it.each([
    ['IPv4', '10.0.0.1'],
    ['IPv6', 'fd00::1'],
  ])('lists a dual-stack pod once, with its %s address, and imports both addresses', (family, address) => {
    const slices = ['10.0.0.1', 'fd00::1'].map((ip, at) => ({
      ...sliceOf('web', [ip], undefined, `s${at}`),
      endpoints: [{ addresses: [ip], targetRef: { kind: 'Pod', name: 'web-0', uid: 'pod-1' } }],
    }))
    const objects = [{ ...exportedService('web'), spec: { ports: [HTTP], ipFamilies: [family] } }, ...slices]
    expect(instancesOf(...objects)).toEqual([`web-shop ${address} 8080 passing true`])
    const importer = new Importer()
    importer.settle(source('dc2', ...objects))
    expect(importer.routes()).toEqual(['http 10.0.0.1 8080', 'http fd00::1 8080'])
    const instances = listed(exportCluster(new FakeCluster(...objects)).services).filter(({ port }) => port > 0)
    const answers = (type: number): string[] =>
      selectRecords(instances, WEB_NAME, type, dnsSettings()).records.map((one) => (one.address ?? one.answer).text)
    expect([TYPE.A, TYPE.AAAA, TYPE.SRV].map(answers)).toEqual(
      ['10.0.0.1', 'fd00::1', address].map((ip) => [expect.stringContaining(ip)]),
    )
  })

  it('never contains what was imported', () => {
    const importer = new Importer()
    importer.settle(web('dc2', '10.0.0.1'))
    const imported = importer.cluster.service(WEB) as KubeService
    importer.cluster.put({ ...imported, metadata: { ...imported.metadata, annotations: { 'hearsay/export': 'true' } } })
    expect(exportCluster(importer.cluster).services).toEqual([])
    importer.cluster.put(exportedService(WEB)) // without the label
    expect(exportCluster(importer.cluster).services).toMatchObject([{ name: EXPORTS }])
  })
})

describe('a source', () => {
  const { services } = exportCluster(new FakeCluster(exportedService('web'), sliceOf('web', ['10.0.0.1', '10.0.0.2'])))
  const names = (registrations: readonly ServiceRegistration[]): string[] =>
    readSources('dc2', listed(registrations), 'shop').sources.map(({ name }) => name)

  it('is synchronized only if its export is complete and current', () => {
    expect(names([...services, manifestOf(services, true)])).toEqual(['dc2/k', 'dc2/catalog'])
    expect(names([...services.slice(0, -1), manifestOf(services, true)])).toEqual(['dc2/catalog'])
    expect(names([...services, manifestOf(services, false)])).toEqual(['dc2/catalog'])
    expect(names(services)).toEqual(['dc2/catalog'])
  })

  it('offers the tagged services that run outside Kubernetes, and reports invalid names and addresses', () => {
    const tags = ['kubernetes-import']
    const db = (id: string, address: string, port = 5432): ServiceRegistration => ({
      name: 'DB',
      id,
      address,
      port,
      tags,
    })
    const { sources, problems } = readSources(
      'dc1',
      listed([
        db('1', '10.0.0.1'),
        { ...db('2', 'FD00:0::2', 6000), meta: { 'kubernetes-service-port': '5432' } },
        { ...db('3', '10.0.0.3', 5433), checks: [{ id: 'c', status: 'critical' }] },
        ...['db.example.com', '127.0.0.1', '169.254.169.254', 'fe80::1', '0.0.0.0', '224.0.0.1'].map((host) =>
          db(host, host),
        ),
        { ...db('untagged', '10.0.0.4'), tags: [] },
        { ...db('exported', '10.0.0.5'), meta: { 'kubernetes-service': 'db.shop' } },
        ...['my_db', '1db', '../secrets', 'x'.repeat(64)].map((name) => ({ name, port: 1, tags })),
        { name: 'portless', tags },
      ]),
      'shop',
    )
    expect(problems).toHaveLength(5)
    const importer = new Importer()
    expect(importer.settle(...sources)).toEqual([expect.stringContaining('shop/db omits 6 of the endpoints')])
    expect(importer.routes('db')).toEqual([
      'tcp-5432 10.0.0.1 5432',
      'tcp-5432 fd00::2 6000',
      'tcp-5433 !10.0.0.3 5433',
    ])
    expect(importer.cluster.services).toHaveLength(2)
  })
})

describe('the import', () => {
  it('merges the clusters, keeps a Service without endpoints, and removes one that is no longer exported', () => {
    const importer = new Importer()
    expect(importer.settle(web('dc1', '10.1.0.1', '!10.1.0.2'), web('dc2', 'fd00::1'))).toEqual([])
    expect(importer.routes()).toEqual(['http !10.1.0.2 8080', 'http 10.1.0.1 8080', 'http fd00::1 8080'])
    expect(importer.cluster.slices.map(({ addressType }) => addressType)).toEqual(['IPv4', 'IPv6'])
    importer.settle(web('dc1'), source('dc2'))
    expect([importer.routes(), importer.cluster.service(WEB)?.spec.ports]).toEqual([[], [HTTP]])
    importer.settle(source('dc1'), source('dc2'))
    expect([importer.cluster.slices, importer.cluster.service(WEB)]).toEqual([[], undefined])
  })

  it('fills slices of at most 100 endpoints, and never moves an endpoint', () => {
    const importer = new Importer()
    const addresses = manyAddresses(250)
    importer.settle(web('dc2', ...addresses))
    expect(importer.cluster.slices.map(({ endpoints }) => endpoints?.length)).toEqual([100, 100, 50])
    expect(importer.plan(web('dc2', '10.0.0.1', ...addresses)).writes).toHaveLength(1)
    expect(importer.plan(web('dc2', ...addresses.slice(1))).writes).toHaveLength(1)
  })

  it('shortens long names without confusing them', () => {
    const importer = new Importer()
    importer.settle(source('dc2', exportedService(`${'x'.repeat(62)}a`), exportedService(`${'x'.repeat(62)}b`)))
    expect(importer.cluster.services.slice(1).map(({ metadata }) => metadata.name.length)).toEqual([63, 63])
  })

  it('leaves other objects alone, and withdraws from a Service that another controller takes over', () => {
    const foreign = sliceOf(WEB, ['10.7.0.1'])
    const importer = new Importer(new FakeCluster(foreign))
    importer.settle(web('dc2', '10.2.0.1'))
    importer.cluster.put(exportedService(WEB, [METRICS], { annotations: {} }))
    expect(importer.settle(web('dc2', '10.2.0.1'))).toEqual([expect.stringContaining('does not manage')])
    importer.settle(source('dc2'))
    expect([importer.routes(), importer.cluster.service(WEB)?.spec.ports]).toEqual([['http 10.7.0.1 8080'], [METRICS]])
  })

  it('writes no slice before its Service exists, and leaves a new Service to the importer that created it', () => {
    const importer = new Importer()
    const { writes } = importer.plan(web('dc2', '10.2.0.1'))
    expect(writes).toMatchObject([{ verb: 'create', resource: 'services' }])
    const service = writes[0]?.object as KubeService
    importer.cluster.put({
      ...service,
      metadata: { ...service.metadata, creationTimestamp: new Date(importer.now).toISOString() },
    })
    expect(importer.plan().writes).toEqual([])
    importer.now += 30_000
    expect(importer.plan().writes).toMatchObject([{ verb: 'delete' }])
  })

  it('shows the age of a source that has disappeared, expires its endpoints, and keeps its Service for a day', () => {
    const importer = new Importer()
    importer.settle(web('dc2', '10.2.0.1'))
    importer.now += EXPIRE_MS / 3
    importer.settle(web('dc2', '10.2.0.1'))
    const syncedAt = new Date(importer.now).toISOString()
    importer.settle()
    importer.now += EXPIRE_MS - 1
    expect(importer.settle()).toEqual([
      expect.stringContaining(`dc2/k is not synchronized: its imported endpoints are from ${syncedAt}`),
    ])
    expect(importer.cluster.slices[0]?.metadata.annotations?.['hearsay/synced-at']).toBe(syncedAt)
    importer.now += 1
    const uid = importer.cluster.service(WEB)?.metadata.uid
    expect(importer.settle()).toEqual([expect.stringContaining('its imported endpoints have expired')])
    expect([importer.routes(), importer.cluster.service(WEB)?.metadata.uid]).toEqual([[], uid])
    importer.settle(web('dc2', '10.2.0.2'))
    expect([importer.routes(), importer.cluster.service(WEB)?.metadata.uid]).toEqual([['http 10.2.0.2 8080'], uid])
    importer.settle()
    importer.now += EXPIRE_MS + 86_400_000
    importer.settle()
    expect([importer.cluster.slices, importer.cluster.service(WEB)]).toEqual([[], undefined])
  })

  it('keeps an unknown source after a long downtime, and meanwhile cleans up after the others', () => {
    const before = new Importer()
    before.settle(web('dc1', '10.1.0.1'), web('dc2', '10.2.0.1'))
    const after = new Importer(before.cluster)
    after.now += 10 * EXPIRE_MS
    expect(after.plan().writes).toEqual([])
    after.settle(source('dc1'))
    expect(after.routes()).toEqual(['http 10.2.0.1 8080'])
  })

  it('does not expire what another importer still confirms', () => {
    const connected = new Importer()
    const partitioned = new Importer(connected.cluster)
    for (let step = 0; step < 10; step++) {
      connected.settle(web('dc2', '10.2.0.1'))
      partitioned.now = connected.now += EXPIRE_MS / 4
      expect(partitioned.plan().writes).toEqual([])
    }
  })
})

describe('conflicting definitions', () => {
  const older = source('dc2', exportedService('web'), sliceOf('web', ['10.2.0.1']))
  const ports = [{ ...HTTP, port: 81 }, METRICS]
  const newer = source('dc1', exportedService('web', ports, NEWER), sliceOf('web', ['10.1.0.1'], ports))
  const conflictOf = ({ cluster }: Importer): unknown =>
    cluster.service(WEB)?.metadata.annotations?.['hearsay/conflict']

  it('resolve to the same Service in any order, and a port routes only to endpoints that declare it', () => {
    const histories = [
      [[older, newer]],
      [[newer, older]],
      [[newer], [newer, older]],
      [[newer], [older]],
      [[older], [newer]],
    ]
    for (const history of histories) {
      const importer = new Importer()
      const problems = history.map((sources) => importer.settle(...sources)).at(-1)
      const conflict =
        'dc2/k declares http:80/TCP; dc1/k declares http:81/TCP, metrics:9090/TCP; the result is http:80/TCP, metrics:9090/TCP'
      expect([problems, conflictOf(importer)]).toEqual([[`shop/${WEB}: ${conflict}`], conflict])
      expect(importer.cluster.service(WEB)?.spec.ports).toEqual([HTTP, METRICS])
      expect(importer.routes()).toEqual(['http 10.2.0.1 8080', 'metrics 10.1.0.1 9090'])
      expect([importer.settle(older, web('dc1')), conflictOf(importer)]).toEqual([[], undefined])
    }
  })

  it.each([
    ['an unnamed port', { ...METRICS, name: '' }],
    ['another name for a number', { ...HTTP, name: 'www' }],
    ['another protocol for a name', { ...HTTP, protocol: 'UDP' }],
  ])('never produce an invalid Service, given %s', (_, port) => {
    const importer = new Importer()
    importer.settle(older, source('dc1', exportedService('web', [port], NEWER), sliceOf('web', ['10.1.0.1'], [port])))
    expect([importer.cluster.service(WEB)?.spec.ports, importer.routes()]).toEqual([[HTTP], ['http 10.2.0.1 8080']])
  })

  it('let the oldest export decide whether the Service is headless, and break a tie by name', () => {
    const headless = source('dc0', { ...exportedService('web'), spec: { clusterIP: 'None', ports: [HTTP] } })
    const importer = new Importer()
    importer.settle(older)
    expect(importer.settle(older, headless)).toEqual([expect.stringContaining('the result is http:80/TCP (headless)')])
    expect([importer.cluster.service(WEB)?.spec.clusterIP, importer.routes()]).toEqual(['None', ['http 10.2.0.1 8080']])
  })
})
