import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { DoctorResponse } from '../../../packages/agent/src/index.ts'
import type { KubeService, KubeSlice } from '../../../packages/agent/src/kubernetes/objects.ts'
import { freePorts } from '../../support/free-ports.ts'
import { HearsayAgent } from '../../support/hearsay-agent.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { inProject } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { CheckSize, Report } from '../../verify/check.ts'
import { exportedService, HTTP, manyAddresses, routesOf, sliceOf } from './objects.ts'
import { type RealCluster, startClusters, withGateway } from './real-clusters.ts'

const WEB = 'web-clusterset'
const EXPIRE_MS = 40_000

/** A Kubernetes cluster that is a datacenter, and its agent. */
interface Site {
  readonly cluster: RealCluster
  readonly agent: HearsayAgent
}

/** Runs two real API servers with the shipped manifests, and agents that authenticate as the shipped ServiceAccount. */
export async function checkTwoClusters(size: CheckSize, report: Report, signal: AbortSignal): Promise<void> {
  const peers = ['etcd', 'kubernetes-server', 'kubernetes-client'] as const
  const missing = peers.find((peer) => findPeer(peer) === undefined)
  if (missing !== undefined) return report.skip(missingPeer(missing))
  const [etcd = '', apiServer = '', kubectl = ''] = peers.map(findPeer)
  report.progress('starting two Kubernetes API servers')
  await using servers = await startClusters({ etcd, apiServer, kubectl })
  const ports = await freePorts(6)
  const kustomizations = [inProject('deploy/kubernetes'), withGateway(join(servers.folder, 'with-gateway'))]
  const [east, west] = (await Promise.all(
    servers.clusters.map(async (cluster, i): Promise<Site> => {
      await install(cluster, kustomizations[i] as string, report)
      const [port = 0, httpPort = 0, wanPort = 0] = ports.slice(3 * i)
      const name = i === 0 ? 'east' : 'west'
      const settings = [
        'export=true',
        'import=true',
        `expireAfterMs=${EXPIRE_MS}`,
        `kubeconfig=${await cluster.kubeconfigOf('hearsay', 'hearsay')}`,
      ]
      const wan = [
        '--datacenter',
        name,
        '--wan-bind',
        `127.0.0.1:${wanPort}`,
        ...(i === 0 ? [] : ['--wan-join', `127.0.0.1:${ports[2]}`]),
      ]
      const args = [...wan, ...settings.flatMap((setting) => ['--kubernetes', setting])]
      return { cluster, agent: new HearsayAgent({ name, port, httpPort, args }) }
    }),
  )) as [Site, Site]
  try {
    await east.agent.start()
    await west.agent.start()
    await exportAndImport(east, west, report)
    await conflict(east, west, report)
    if (size === 'full') await faults(east, west, report, signal)
    await east.cluster.remove('services', 'web')
    const goneMs = await waitUntil('the deleted Service is gone from the other cluster', async () => {
      const objects = [...(await west.cluster.list('services')), ...(await west.cluster.list('endpointslices'))]
      return !objects.some(({ metadata }) => metadata.name.startsWith(WEB))
    })
    report.figure('a deleted Service disappeared from the other cluster after', goneMs, 'ms')
    await missingRule(west)
  } finally {
    await Promise.all([east.agent.kill(), west.agent.kill()])
  }
}

async function install(cluster: RealCluster, kustomization: string, report: Report): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/warn': 'restricted' }
  for (const name of ['hearsay', 'shop'])
    await cluster.call('POST', '/api/v1/namespaces', { metadata: { name, labels } })
  const { code, stderr } = await cluster.kubectl('apply', '--kustomize', kustomization, '--warnings-as-errors')
  report.expect(code === 0, `the API server did not accept ${kustomization}: ${stderr}`)
}

async function exportAndImport(east: Site, west: Site, report: Report): Promise<void> {
  const addresses = manyAddresses(250)
  const sizes = async (): Promise<string> => {
    const slices = await west.cluster.list<KubeSlice>('endpointslices')
    const counts = slices.map(({ endpoints }) => endpoints?.length ?? 0)
    return counts.toSorted((a, b) => a - b).join()
  }
  await east.cluster.put(exportedService('web'))
  await waitUntil('a Service without endpoints has one empty slice', async () => (await sizes()) === '0')
  await east.cluster.put(sliceOf('web', addresses), sliceOf('web', ['fd00::1'], undefined, 'b'))
  await untilRouted(west, [...addresses, 'fd00::1'])
  // The importer deletes the empty slice only after it has created the others.
  await waitUntil('the slices have 1, 50, 100 and 100 endpoints', async () => (await sizes()) === '1,50,100,100')
  await east.cluster.remove('endpointslices', 'web-b')
  await east.cluster.put(sliceOf('web', ['10.1.0.1', '10.1.0.2']))
  const unnamed = [{ name: '', port: 53, protocol: 'UDP' }]
  await east.cluster.put({ ...exportedService('dns'), spec: { clusterIP: 'None', ports: unnamed } })
  await waitUntil('a headless Service without endpoints is imported', async () =>
    (await west.cluster.list('endpointslices')).some(({ metadata }) => metadata.name.startsWith('dns-clusterset')),
  )
  await east.cluster.put(exportedService('ntp', unnamed), sliceOf('ntp', ['10.1.0.9'], unnamed))
  await waitUntil(
    'an unnamed port is imported',
    async () => routesOf(await west.cluster.list('endpointslices'), 'ntp-clusterset').join() === ' 10.1.0.9 53',
  )
  await untilRouted(west, ['10.1.0.1', '10.1.0.2'])
  await east.cluster.put(sliceOf('web', ['10.1.0.1', '!10.1.0.2']))
  const changedMs = await untilRouted(west, ['10.1.0.1', '!10.1.0.2'])
  report.figure('a change of readiness reached the other Kubernetes cluster after', changedMs, 'ms')

  // The API server adds defaults. An importer that took them for changes would write for ever.
  const versions = async (): Promise<string> => {
    const objects = [...(await west.cluster.list('services')), ...(await west.cluster.list('endpointslices'))]
    return objects.map(({ metadata }) => metadata.resourceVersion).join()
  }
  await waitUntil('the importer stops writing', async () => (await versions()) === (await sleep(1500).then(versions)))
}

async function conflict(east: Site, west: Site, report: Report): Promise<void> {
  const ports = [
    { ...HTTP, port: 81 },
    { name: 'metrics', port: 9090, protocol: 'TCP' },
  ]
  await west.cluster.put(exportedService('web', ports), sliceOf('web', ['10.2.0.1'], ports))
  const annotations = new Set<unknown>()
  for (const site of [east, west]) {
    await untilRouted(site, ['10.1.0.1', '!10.1.0.2'], ['metrics 10.2.0.1 9090'])
    await untilDiagnosed(site, /the result is http:80\/TCP, metrics:9090\/TCP/)
    await waitUntil('the conflict is annotated', async () => (await conflictOf(site)) !== undefined)
    annotations.add(await conflictOf(site))
  }
  report.expect(annotations.size === 1, `the clusters report different conflicts: ${[...annotations].join(' and ')}`)
  await west.cluster.remove('services', 'web')
  await untilRouted(west, ['10.1.0.1', '!10.1.0.2'])
  await waitUntil('the annotation is removed', async () => (await conflictOf(west)) === undefined)
}

/** Kills both agents, freezes an API server, and lets the imports of a dead exporter expire. */
async function faults(east: Site, west: Site, report: Report, signal: AbortSignal): Promise<void> {
  const uidOf = async (): Promise<string> => {
    const slices = await west.cluster.list<KubeSlice>('endpointslices')
    return slices
      .filter((slice) => routesOf([slice], WEB).includes('http 10.1.0.1 8080'))
      .map(({ metadata }) => metadata.uid)
      .join()
  }
  const uid = await uidOf()
  const survive = async (fault: string, address: string, action: () => Promise<unknown>): Promise<void> => {
    report.progress(fault)
    let isOver = false
    let hasVanished = false
    const observed = waitUntil(
      'the fault is over',
      async () => {
        hasVanished ||= (await uidOf()) !== uid
        return isOver
      },
      { everyMs: 100, timeoutMs: 200_000 },
    )
    try {
      await action()
      await east.cluster.put(sliceOf('web', ['10.1.0.1', address]))
      report.figure(
        `changes arrived again after ${fault} in`,
        (await untilRouted(west, ['10.1.0.1', address])) / 1000,
        's',
      )
    } finally {
      isOver = true
      await observed
    }
    report.expect(!hasVanished, `a remote backend vanished during ${fault}`)
  }
  await survive('a crash of the importer', '10.1.0.3', () => west.agent.kill().then(() => west.agent.start()))
  await survive('a crash of the exporter', '10.1.0.4', () => east.agent.kill().then(() => east.agent.start()))
  await survive('a frozen API server', '10.1.0.5', async () => {
    east.cluster.process.signal('SIGSTOP')
    await untilDiagnosed(east, /no response within/).finally(() => east.cluster.process.signal('SIGCONT'))
  })
  signal.throwIfAborted()
  report.progress('the exporter dies')
  await east.agent.kill()
  const diedAt = performance.now()
  await untilDiagnosed(west, /east\/kubernetes-\w+ is not synchronized: its imported endpoints are from 2/)
  await untilRouted(west, [])
  const expiredMs = performance.now() - diedAt
  report.figure(`with expireAfterMs=${EXPIRE_MS}, the imports of a dead exporter expired after`, expiredMs / 1000, 's')
  report.expect(expiredMs >= EXPIRE_MS && expiredMs < EXPIRE_MS + 25_000, `the imports expired after ${expiredMs} ms`)
  await east.agent.start()
  await untilRouted(west, ['10.1.0.1', '10.1.0.5'])
}

async function missingRule(site: Site): Promise<void> {
  const rules = [
    { apiGroups: ['', 'discovery.k8s.io'], resources: ['services', 'endpointslices'], verbs: ['list', 'watch'] },
  ]
  await site.cluster.call('PATCH', '/apis/rbac.authorization.k8s.io/v1/clusterroles/hearsay', { rules })
  await site.cluster.put(exportedService('db'), sliceOf('db', ['10.2.0.9']))
  await untilDiagnosed(site, /add the RBAC rule { apiGroups: \[.*\], resources: \[\w+\], verbs: \[create\] }/)
}

function untilRouted(
  { cluster, agent }: Site,
  addresses: readonly string[],
  others: readonly string[] = [],
): Promise<number> {
  const expected = [...addresses.map((address) => `http ${address} 8080`), ...others].sort().join()
  const routes = async (): Promise<string> => routesOf(await cluster.list<KubeSlice>('endpointslices'), WEB).join()
  const seen = async (): Promise<string[]> => [(await routes()).slice(0, 300), agent.process.output.slice(-2000)]
  return waitUntil(`${agent.name} routes to ${expected.slice(0, 100)}`, async () => (await routes()) === expected, {
    everyMs: 50,
    seen,
  })
}

async function untilDiagnosed({ agent }: Site, pattern: RegExp): Promise<void> {
  const seen = async (): Promise<string[]> =>
    ((await agent.get('doctor')) as DoctorResponse).checks
      .filter(({ check }) => check === 'kubernetes')
      .map(({ message }) => message)
  await waitUntil(
    `the doctor of ${agent.name} reports ${pattern}`,
    async () => (await seen()).some((message) => pattern.test(message)),
    { everyMs: 250, seen },
  )
}

async function conflictOf({ cluster }: Site): Promise<unknown> {
  const services = await cluster.list<KubeService>('services')
  return services.find(({ metadata }) => metadata.name === WEB)?.metadata.annotations?.['hearsay/conflict']
}
