// The witness record against the real API server, with the Role of the guide's manifest.
import { once } from 'node:events'
import { copyFileSync, mkdtempSync, readFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import { afterAll, describe, expect, it, type TestContext } from 'vitest'
import type { WitnessRecord } from '../../../packages/hearsay/src/index.ts'
import type { Pod } from '../../../packages/hearsay/src/platform/witness/kubernetes-api.ts'
import { kubernetesRecord } from '../../../packages/hearsay/src/platform/witness/kubernetes-record.ts'
import { blocksOf } from '../../docs/blocks.ts'
import { CertificateAuthority } from '../../support/certificates.ts'
import { inProject } from '../../support/project.ts'
import { requirePeer } from '../../support/skips.ts'
import { describeWitnessRecord, NO_ABORT, problemOf } from '../../support/witness-record-contract.ts'
import { type RealCluster, startCluster } from './real-clusters.ts'
import { applyWitnessRole, GUIDE_ACCOUNT, GUIDE_LEASE } from './witness-role.ts'

/** The first address of this range is `::1`. It becomes the Service `kubernetes`, and a name in the certificate. */
const IPV6_SERVICE = { 'service-cluster-ip-range': '::/112', 'advertise-address': '2001:db8::1' }
const POLL = { timeout: 60_000, interval: 250 }

let shared: ReturnType<typeof startCluster> | undefined
afterAll(async () => (await shared)?.[Symbol.asyncDispose]())

/** A pod of the guide's account, in a namespace of its own. */
interface GuidePod extends Pod {
  readonly cluster: RealCluster
  readonly leases: string
}

const pods = new Map<string, GuidePod>()

async function podIn(namespace: string, context: TestContext): Promise<GuidePod> {
  const programs = {
    etcd: requirePeer('etcd', context),
    apiServer: requirePeer('kubernetes-server', context),
    kubectl: requirePeer('kubernetes-client', context),
  }
  const { folder, clusters } = await (shared ??= startCluster(programs, IPV6_SERVICE))
  const known = pods.get(namespace)
  if (known !== undefined) return known
  const [cluster] = clusters
  const serviceAccount = mkdtempSync(join(folder, 'account-'))
  await applyWitnessRole(cluster, namespace, serviceAccount)
  const leases = `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`
  const pod = { host: '127.0.0.1', port: String(cluster.port), serviceAccount, cluster, leases }
  pods.set(namespace, pod)
  return pod
}

/** Forwards connections to the API server, and counts them. Each request has its own. */
async function startProxy(host: string, pod: Pod, context: TestContext): Promise<Pod & { requests(): number }> {
  let requests = 0
  const proxy = createServer((client) => {
    requests++
    const upstream = connect(Number(pod.port), '127.0.0.1').on('error', () => {})
    client.on('error', () => {})
    client.pipe(upstream).pipe(client)
  }).listen(0, host)
  context.onTestFinished(() => void proxy.close())
  await once(proxy, 'listening')
  return { ...pod, host, port: String((proxy.address() as AddressInfo).port), requests: () => requests }
}

function recordOf(pod: Pod): WitnessRecord {
  return kubernetesRecord(GUIDE_LEASE, pod)
}

it('tests the objects that the guide shows', () => {
  const read = (path: string): string => readFileSync(inProject(path), 'utf8')
  const [objects] = blocksOf('witness.md', read('docs/witness.md'))
  expect(objects?.code).toContain('kind: RoleBinding')
  expect(read('examples/shop/kubernetes.yaml')).toContain(objects?.code)
})

describeWitnessRecord('a record in Kubernetes', 'contract', async (name, context) =>
  recordOf(await podIn(name, context)),
)

describe('a Lease', { timeout: 240_000 }, () => {
  it('is written with one request after a read or a write', async (context) => {
    const proxy = await startProxy('127.0.0.1', await podIn('requests', context), context)
    const record = recordOf(proxy)
    await record.read(NO_ABORT)
    expect(await record.compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
    expect(await record.compareAndSet('one', 'two', NO_ABORT)).toBe(true)
    expect(proxy.requests()).toBe(3)
  })

  it('keeps what an administrator has put on it', async (context) => {
    const pod = await podIn('labels', context)
    await pod.cluster.call('POST', pod.leases, { metadata: { name: GUIDE_LEASE, annotations: { owner: 'web' } } })
    const record = recordOf(pod)
    expect(await record.read(NO_ABORT)).toBeUndefined()
    await pod.cluster.call('PATCH', `${pod.leases}/${GUIDE_LEASE}`, { metadata: { labels: { app: 'shop' } } })
    expect(await record.compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
    expect(JSON.parse(await pod.cluster.call('GET', `${pod.leases}/${GUIDE_LEASE}`))).toMatchObject({
      metadata: { labels: { app: 'shop' }, annotations: { owner: 'web', 'hearsay/record': 'one' } },
    })
  })

  it('is empty after an administrator has deleted it', async (context) => {
    const pod = await podIn('deleted', context)
    const record = recordOf(pod)
    await record.compareAndSet(undefined, 'one', NO_ABORT)
    await pod.cluster.call('DELETE', `${pod.leases}/${GUIDE_LEASE}`)
    expect(await record.compareAndSet('one', 'two', NO_ABORT)).toBe(false)
    expect(await record.read(NO_ABORT)).toBeUndefined()
  })
})

describe('the service account', { timeout: 240_000 }, () => {
  it('may use no other Lease, and the message has the rule that it lacks', async (context) => {
    const other = kubernetesRecord('other', await podIn('other-lease', context))
    expect(await problemOf(() => other.read(NO_ABORT))).toBe(
      'system:serviceaccount:other-lease:shop may not use the Lease "other": bind it to a Role with the rule ' +
        '{ apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [other], verbs: [get, create, update] }',
    )
  })

  it.for(['get', 'create', 'update'])('needs the verb %s of the Role', async (verb, context) => {
    const pod = await podIn(`without-${verb}`, context)
    const path = `/apis/rbac.authorization.k8s.io/v1/namespaces/without-${verb}/roles/shop-witness`
    const { rules } = JSON.parse(await pod.cluster.call('GET', path)) as { rules: [{ verbs: string[] }] }
    await pod.cluster.call('PATCH', path, { rules: [{ ...rules[0], verbs: rules[0].verbs.filter((x) => x !== verb) }] })
    const create = async (): Promise<unknown> => {
      await pod.cluster.call('DELETE', pod.leases)
      return recordOf(pod).compareAndSet(undefined, 'one', NO_ABORT).catch(String)
    }
    await expect.poll(create, POLL).toContain('may not use the Lease "shop"')
  })

  it('has a token that rotates', async (context) => {
    const pod = await podIn('rotation', context)
    const record = recordOf(pod)
    await record.compareAndSet(undefined, 'one', NO_ABORT)
    // A token lives for at least ten minutes, but it ends with its account.
    const accounts = '/api/v1/namespaces/rotation/serviceaccounts'
    await pod.cluster.call('DELETE', `${accounts}/${GUIDE_ACCOUNT}`)
    await pod.cluster.call('POST', accounts, { metadata: { name: GUIDE_ACCOUNT } })
    await expect.poll(() => record.read(NO_ABORT).catch(String), POLL).toContain('Kubernetes rejects the token')
    await pod.cluster.mountAccount('rotation', GUIDE_ACCOUNT, pod.serviceAccount)
    expect(await record.compareAndSet('one', 'two', NO_ABORT)).toBe(true)
  })
})

describe('the API server', { timeout: 240_000 }, () => {
  it('must have a certificate of the pod’s authority', async (context) => {
    const pod = await podIn('authority', context)
    using stranger = await CertificateAuthority.create(requirePeer('openssl', context))
    copyFileSync(stranger.path('ca.pem'), join(pod.serviceAccount, 'ca.crt'))
    expect(await problemOf(() => recordOf(pod).read(NO_ABORT))).toMatch(/cannot be reached \(\w*CERT\w*\)/)
  })

  it('may have an IPv6 address', async (context) => {
    const pod = await startProxy('::1', await podIn('ipv6', context), context)
    expect(await recordOf(pod).compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
  })

  it('may hang, and recover', async (context) => {
    const pod = await podIn('hangs', context)
    const record = recordOf(pod)
    await record.compareAndSet(undefined, 'one', NO_ABORT)
    await pod.cluster.process.pause()
    const problem = await problemOf(() => record.read(NO_ABORT)).finally(() => pod.cluster.process.signal('SIGCONT'))
    expect(problem).toMatch(/^the Kubernetes API server at 127.0.0.1 cannot be reached \(timeout\): check/)
    await expect.poll(() => record.read(NO_ABORT), POLL).toBe('one')
  })
})
