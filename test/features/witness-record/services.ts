import { readFileSync, writeFileSync } from 'node:fs'
import pg from 'pg'
import { type Programs, startCluster } from '../../interop/kubernetes/real-clusters.ts'
import { applyWitnessRole, GUIDE_ACCOUNT, GUIDE_LEASE } from '../../interop/kubernetes/witness-role.ts'
import { findPeer } from '../../support/peers.ts'
import { PostgresServer } from '../../support/postgres-server.ts'

/** The address of the site's switch, which every machine reaches. */
const HOST = '10.0.0.254'
const NAMESPACE = 'shop'
const SERVICE_ACCOUNT_FOLDER = '/var/run/secrets/kubernetes.io/serviceaccount'
const AUDIT = { policy: '/run/audit-policy.json', log: '/run/audit.log' }

/** A running service that keeps the record. It needs a private machine with a switch and its own `/run`. */
export interface RecordService extends AsyncDisposable {
  /** The variables that make a server use the record. */
  readonly variables: Readonly<Record<string, string>>
  /** Returns the number of requests for the record so far, from the service's own log. */
  countRequests(): number
  /** Deletes the record, as the guide says. */
  deleteRecord(): Promise<unknown>
  /** Begins an outage. Returns the function that ends it. */
  fail(): Promise<() => Promise<void>>
}

/** Starts an API server with the guide's Role. In an outage, it hangs. */
export async function startKubernetes(): Promise<RecordService> {
  const programs = {
    etcd: findPeer('etcd'),
    apiServer: findPeer('kubernetes-server'),
    kubectl: findPeer('kubernetes-client'),
  } as Programs
  const users = [`system:serviceaccount:${NAMESPACE}:${GUIDE_ACCOUNT}`]
  const rules = [{ level: 'Metadata', users, omitStages: ['RequestReceived'] }]
  writeFileSync(AUDIT.policy, JSON.stringify({ apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules }))
  const flags = { 'audit-policy-file': AUDIT.policy, 'audit-log-path': AUDIT.log }
  const servers = await startCluster(programs, { ...flags, 'bind-address': HOST, 'advertise-address': HOST })
  const [cluster] = servers.clusters
  await applyWitnessRole(cluster, NAMESPACE, SERVICE_ACCOUNT_FOLDER)
  return {
    variables: {
      HEARSAY_WITNESS: `kubernetes:${GUIDE_LEASE}`,
      KUBERNETES_SERVICE_HOST: HOST,
      KUBERNETES_SERVICE_PORT: String(cluster.port),
    },
    countRequests: () => readFileSync(AUDIT.log, 'utf8').split('\n').length - 1,
    deleteRecord: () => cluster.kubectl('delete', 'lease', GUIDE_LEASE, '--namespace', NAMESPACE),
    async fail() {
      await cluster.process.pause()
      return async () => cluster.process.signal('SIGCONT')
    },
    [Symbol.asyncDispose]: async () => servers[Symbol.asyncDispose](),
  }
}

/** Starts PostgreSQL with an empty database. In an outage, it is stopped. */
export async function startPostgres(): Promise<RecordService> {
  let requests = 0
  const server = await PostgresServer.start([`listen_addresses=${HOST}`, 'log_statement=all'], (line) => {
    if (line.includes('hearsay_witness')) requests++
  })
  const administer = async (statement: string): Promise<void> => {
    const client = new pg.Client({ host: server.host, user: 'postgres' })
    await client.connect()
    await client.query(statement).finally(() => client.end())
  }
  await administer("ALTER ROLE postgres PASSWORD 'secret'")
  return {
    variables: { HEARSAY_WITNESS: `postgres://postgres:secret@${HOST}/postgres` },
    countRequests: () => requests,
    deleteRecord: () => administer("DELETE FROM hearsay_witness WHERE name = 'hearsay'"),
    async fail() {
      await server.stop()
      return () => server.resume()
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  }
}
