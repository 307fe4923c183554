import { setTimeout as sleep } from 'node:timers/promises'
import Consul from 'consul'
import type { TestProcess } from '../../../support/child-process.ts'
import { freePort } from '../../../support/free-ports.ts'
import { findPeer } from '../../../support/peers.ts'
import { runProgram } from '../../../support/run-program.ts'
import type { Cluster } from './cluster.ts'

/** A program that follows the healthy instances of the service `web` through the agent `edge`. */
export interface Follower {
  readonly name: string
  /** Returns the ports of the instances that the program uses now. */
  ports(): readonly number[] | Promise<readonly number[]>
  readonly process?: TestProcess
  /** The requests through a proxy, from its first successful response on. */
  readonly traffic?: { readonly succeeded: number; readonly failures: readonly string[] }
}

/** An entry of `/v1/health/service`. */
interface HealthEntry {
  readonly Service: { readonly Port: number }
}

/** Enough consecutive responses for round robin to reach each of three instances several times. */
const TRAFFIC_WINDOW = 12

/** Starts all followers. Those that are configured here have no token, as after a migration from Consul without ACLs. */
export async function startFollowers(cluster: Cluster): Promise<Follower[]> {
  const started = await Promise.all([traefik, haproxy, prometheus, coredns].map((start) => start(cluster)))
  return [...started.flat(), dig('dig', cluster.dnsPort), consulWatch(cluster), npmWatch(cluster)]
}

async function traefik(cluster: Cluster): Promise<Follower[]> {
  const port = await freePort()
  const process = cluster.spawn('traefik', [
    `--entrypoints.web.address=127.0.0.1:${port}`,
    `--providers.consulcatalog.endpoint.address=${cluster.http('edge')}`,
    '--providers.consulcatalog.exposedbydefault=false',
    '--providers.consulcatalog.watch=true',
    '--global.checknewversion=false',
    '--global.sendanonymoususage=false',
  ])
  return [{ name: 'Traefik', process, ...sendTraffic(cluster, port) }]
}

/** Uses the configuration of the DNS guide, without HAProxy's own health checks. */
async function haproxy(cluster: Cluster): Promise<Follower[]> {
  const port = await freePort()
  const config = `global
  maxconn 100
  nbthread 1
defaults
  mode http
  timeout connect 30s
  timeout client 30s
  timeout server 30s
resolvers hearsay
  nameserver agent 127.0.0.1:${cluster.dnsPort}
  accepted_payload_size 8192
  hold nx 3s
listen web
  bind 127.0.0.1:${port}
  balance roundrobin
  server-template web 10 _web._tcp.service.consul resolvers hearsay resolve-opts allow-dup-ip resolve-prefer ipv4 init-addr none
`
  const process = cluster.spawn('haproxy', ['-db', '-f', cluster.write('haproxy.cfg', config)])
  return [{ name: 'HAProxy', process, ...sendTraffic(cluster, port) }]
}

function sendTraffic(cluster: Cluster, port: number): Pick<Follower, 'ports'> & Required<Pick<Follower, 'traffic'>> {
  const traffic = { succeeded: 0, failures: [] as string[] }
  const stop = new AbortController()
  let recent: number[] = []
  const request = async (): Promise<void> => {
    const response = await fetch(`http://127.0.0.1:${port}/`, { signal: stop.signal })
    const body = await response.text()
    if (!response.ok) throw new Error(`status ${response.status}`)
    recent = [...recent.slice(1 - TRAFFIC_WINDOW), Number(body)]
    traffic.succeeded++
  }
  const run = async (): Promise<void> => {
    for (; !stop.signal.aborted; await sleep(40)) {
      await request().catch((error: unknown) => {
        if (traffic.succeeded > 0 && !stop.signal.aborted) traffic.failures.push(String(error))
      })
    }
  }
  void run()
  cluster.defer(() => stop.abort())
  return { traffic, ports: () => (recent.length < TRAFFIC_WINDOW ? [] : [...new Set(recent)]) }
}

/** A target counts once Prometheus has scraped it. */
async function prometheus(cluster: Cluster): Promise<Follower[]> {
  const port = await freePort()
  const jobs = {
    consul_sd: {
      consul_sd_configs: [{ server: cluster.http('edge'), services: ['web'], refresh_interval: '1s' }],
      relabel_configs: [{ source_labels: ['__meta_consul_health'], regex: 'passing', action: 'keep' }],
    },
    http_sd: {
      http_sd_configs: [
        { url: `http://${cluster.http('edge')}/v1/sd/prometheus?service=web&passing`, refresh_interval: '1s' },
      ],
    },
  }
  const scrapes = Object.entries(jobs).map(([name, job]) => ({ job_name: name, scrape_interval: '1s', ...job }))
  const process = cluster.spawn('upstream-prometheus', [
    `--config.file=${cluster.write('prometheus.yaml', { scrape_configs: scrapes })}`,
    `--storage.tsdb.path=${cluster.path('prometheus')}`,
    `--web.listen-address=127.0.0.1:${port}`,
  ])
  const ports = async (job: string): Promise<number[]> => {
    const { data } = (await (await fetch(`http://127.0.0.1:${port}/api/v1/targets?state=active`)).json()) as {
      data: { activeTargets: { scrapePool: string; scrapeUrl: string; health: string }[] }
    }
    const targets = data.activeTargets.filter(({ scrapePool }) => scrapePool === job)
    return targets.map(({ scrapeUrl, health }) => (health === 'up' ? Number(new URL(scrapeUrl).port) : 0))
  }
  return Object.keys(jobs).map((job) => ({ name: `Prometheus ${job}`, process, ports: () => ports(job) }))
}

async function coredns(cluster: Cluster): Promise<Follower[]> {
  const port = await freePort()
  const config = `consul:${port} {\n  bind 127.0.0.1\n  forward . 127.0.0.1:${cluster.dnsPort}\n}\n`
  return [{ ...dig('CoreDNS', port), process: cluster.spawn('coredns', ['-conf', cluster.write('Corefile', config)]) }]
}

function dig(name: string, port: number): Follower {
  const args = ['@127.0.0.1', '-p', String(port), '+short', '+tries=1', 'web.service.consul', 'SRV']
  const ports = async (): Promise<number[]> => {
    const { code, stdout } = await runProgram(findPeer('bind9-dnsutils') as string, args)
    if (code !== 0) throw new Error(`dig exited with ${code}: ${stdout}`)
    return [...stdout.matchAll(/^1 1 (\d+) /gm)].map(([, instancePort]) => Number(instancePort))
  }
  return { name, ports }
}

function consulWatch(cluster: Cluster): Follower {
  let entries: readonly HealthEntry[] = []
  const args = ['watch', '-type=service', '-service=web', '-passingonly=true', 'cat']
  const process = cluster.spawn('consul', args, { CONSUL_HTTP_ADDR: cluster.http('edge') }, (line) => {
    if (line.startsWith('[')) entries = JSON.parse(line) as HealthEntry[]
  })
  return { name: 'consul watch', process, ports: () => entries.map(({ Service }) => Service.Port) }
}

function npmWatch(cluster: Cluster): Follower {
  let entries: readonly HealthEntry[] = []
  const consul = new Consul({ port: cluster.agents.edge.options.httpPort })
  const watch = consul.watch({
    method: consul.health.service.bind(consul.health),
    options: { service: 'web', passing: 'true' },
  })
  watch.on('change', (data: HealthEntry[]) => (entries = data)).on('error', () => {}) // it retries by itself
  cluster.defer(() => watch.end())
  return { name: 'npm consul', ports: () => entries.map(({ Service }) => Service.Port) }
}
