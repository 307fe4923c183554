import { generateKeyPairSync } from 'node:crypto'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { request } from 'node:https'
import { text } from 'node:stream/consumers'
import type { KubeObject, KubeService, KubeSlice, Resource } from '../../../packages/agent/src/kubernetes/objects.ts'
import { TestProcess } from '../../support/child-process.ts'
import { freePorts } from '../../support/free-ports.ts'
import { inProject } from '../../support/project.ts'
import { type ProgramResult, runProgram } from '../../support/run-program.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { writeKubeconfig } from './fake-api-server.ts'

const ADMIN_TOKEN = 'admin-token'
const ROOTS = { services: '/api/v1', endpointslices: '/apis/discovery.k8s.io/v1' }

/** The paths of the programs. */
export type Programs = Readonly<Record<'etcd' | 'apiServer' | 'kubectl', string>>

/** Command-line flags, without their dashes. */
type Flags = Readonly<Record<string, string | number>>

/** API servers that share an etcd and a temporary folder. */
type Started<Clusters> = AsyncDisposable & { readonly folder: string; readonly clusters: Clusters }

/** A kube-apiserver with RBAC. It has no controllers, so tests write the slices that those would. */
export class RealCluster {
  readonly process: TestProcess
  readonly port: number
  readonly #programs: Programs
  readonly #folder: string
  readonly #server: string

  constructor(programs: Programs, shared: string, etcd: string, port: number, extraFlags: Flags) {
    this.port = port
    this.#programs = programs
    this.#folder = mkdtempSync(join(shared, 'cluster-'))
    this.#server = `https://${extraFlags['bind-address'] ?? '127.0.0.1'}:${port}`
    const flags = {
      'etcd-servers': etcd,
      'etcd-prefix': `/cluster-${port}`,
      'bind-address': '127.0.0.1',
      'advertise-address': '192.0.2.1',
      'secure-port': port,
      'cert-dir': this.#folder,
      'token-auth-file': join(shared, 'tokens'),
      'authorization-mode': 'RBAC',
      'service-account-issuer': this.#server,
      'service-account-key-file': join(shared, 'key'),
      'service-account-signing-key-file': join(shared, 'key'),
      'service-cluster-ip-range': '10.96.0.0/16',
      'endpoint-reconciler-type': 'none',
      'feature-gates': 'WatchList=false', // needs a newer etcd
      ...extraFlags,
    }
    this.process = new TestProcess(
      programs.apiServer,
      Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    )
  }

  async ready(): Promise<void> {
    const isReady = (): Promise<boolean> =>
      this.call('GET', '/readyz').then(
        () => true,
        () => false,
      )
    await waitUntil('kube-apiserver is ready', isReady, {
      timeoutMs: 180_000,
      everyMs: 250,
      seen: () => this.process.output.slice(-2000),
    })
  }

  /** Returns the path of a kubeconfig file that makes a program an administrator. */
  adminKubeconfig(program: string): string {
    return this.#kubeconfig(program, ADMIN_TOKEN)
  }

  /** Runs kubectl as an administrator. */
  kubectl(...args: readonly string[]): Promise<ProgramResult> {
    const flags = ['--kubeconfig', this.adminKubeconfig('kubectl'), '--cache-dir', join(this.#folder, 'cache')]
    return runProgram(this.#programs.kubectl, [...flags, ...args])
  }

  /** Returns the path of a kubeconfig file with the token of a ServiceAccount. */
  async kubeconfigOf(namespace: string, account: string): Promise<string> {
    return this.#kubeconfig(account, await this.tokenOf(namespace, account))
  }

  /** Returns a new token of a ServiceAccount. */
  async tokenOf(namespace: string, account: string): Promise<string> {
    const body = await this.call('POST', `/api/v1/namespaces/${namespace}/serviceaccounts/${account}/token`, {
      spec: {},
    })
    return (JSON.parse(body) as { status: { token: string } }).status.token
  }

  /** Writes the files that a kubelet mounts into a pod with this ServiceAccount. */
  async mountAccount(namespace: string, account: string, folder: string): Promise<void> {
    mkdirSync(folder, { recursive: true })
    cpSync(join(this.#folder, 'apiserver.crt'), join(folder, 'ca.crt'))
    writeFileSync(join(folder, 'namespace'), namespace)
    writeFileSync(join(folder, 'token'), await this.tokenOf(namespace, account))
  }

  /** Creates or replaces objects. */
  async put(...objects: readonly (KubeService | KubeSlice)[]): Promise<void> {
    for (const object of objects) {
      const path = pathOf('spec' in object ? 'services' : 'endpointslices')
      await this.call('PATCH', `${path}/${object.metadata.name}`, object).catch(() => this.call('POST', path, object))
    }
  }

  async remove(resource: Resource, name: string): Promise<void> {
    await this.call('DELETE', `${pathOf(resource)}/${name}`)
  }

  /** Lists the objects in the namespace `shop`. */
  async list<T extends KubeObject>(resource: Resource): Promise<T[]> {
    return (JSON.parse(await this.call('GET', pathOf(resource))) as { items: T[] }).items
  }

  /** Calls the API as an administrator. */
  call(method: string, path: string, body?: object): Promise<string> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const headers = { authorization: `Bearer ${ADMIN_TOKEN}`, 'content-type': type }
    const options = { method, headers, rejectUnauthorized: false, signal: AbortSignal.timeout(60_000) }
    return new Promise((resolve, reject) => {
      request(this.#server + path, options, (response) => {
        const settle = (answer: string): void =>
          (response.statusCode ?? 0) < 300 ? resolve(answer) : reject(new Error(`${method} ${path}: ${answer}`))
        text(response).then(settle, reject)
      })
        .on('error', reject)
        .end(body && JSON.stringify(body))
    })
  }

  #kubeconfig(name: string, token: string): string {
    const cluster = { server: this.#server, 'certificate-authority': join(this.#folder, 'apiserver.crt') }
    return writeKubeconfig(join(this.#folder, `${name}.kubeconfig`), cluster, token)
  }
}

/** Starts two API servers that share an etcd, and waits until they are ready. */
export function startClusters(programs: Programs): Promise<Started<readonly [RealCluster, RealCluster]>> {
  return start(programs, 2, {}) as Promise<Started<readonly [RealCluster, RealCluster]>>
}

/** Starts one API server with additional flags, and waits until it is ready. */
export function startCluster(programs: Programs, flags: Flags): Promise<Started<readonly [RealCluster]>> {
  return start(programs, 1, flags) as Promise<Started<readonly [RealCluster]>>
}

async function start(programs: Programs, count: number, flags: Flags): Promise<Started<readonly RealCluster[]>> {
  const [client = 0, peer = 0, ...ports] = await freePorts(2 + count)
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-kubernetes-'))
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
  writeFileSync(join(folder, 'key'), privateKey.export({ type: 'sec1', format: 'pem' }))
  writeFileSync(join(folder, 'tokens'), `${ADMIN_TOKEN},admin,admin,system:masters\n`)
  const url = `http://127.0.0.1:${client}`
  const urls = [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${peer}`,
  ]
  const etcd = new TestProcess(programs.etcd, [`--data-dir=${join(folder, 'etcd')}`, '--unsafe-no-fsync', ...urls])
  const clusters = ports.map((port) => new RealCluster(programs, folder, url, port, flags))
  const dispose = async (): Promise<void> => {
    await Promise.all([etcd.kill(), ...clusters.map(({ process }) => process.kill())])
    rmSync(folder, { recursive: true, force: true })
  }
  try {
    await Promise.all(clusters.map((cluster) => cluster.ready()))
  } catch (error) {
    await dispose()
    throw error
  }
  return { folder, clusters, [Symbol.asyncDispose]: dispose }
}

/** Copies the shipped kustomization into a folder, and enables the gateway as the guide says. @returns The folder. */
export function withGateway(folder: string): string {
  cpSync(inProject('deploy/kubernetes'), folder, { recursive: true })
  const file = join(folder, 'kustomization.yaml')
  writeFileSync(file, readFileSync(file, 'utf8').replace('# - gateway', '- gateway'))
  return folder
}

function pathOf(resource: Resource): string {
  return `${ROOTS[resource]}/namespaces/shop/${resource}`
}
