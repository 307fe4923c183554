import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { waitUntil } from '../../support/wait-until.ts'
import { absentKeys, Clients, FIRST_KEY } from '../../e2e/upgrade/clients.ts'
import { type Host, MixedAgents } from '../../e2e/upgrade/mixed-agents.ts'
import { checkMixedNodes } from '../../e2e/upgrade/mixed-nodes.ts'
import { prepareVersions } from '../../e2e/upgrade/versions.ts'
import type { Check, Report } from '../check.ts'

/** The full size stays in each mixed state for longer than the detection of a partition takes. */
const SIZES = { small: { agents: 3, holdMs: 0 }, full: { agents: 5, holdMs: 13_000 } } as const
const MISMATCH = 'cannot use every protocol'
const HARM = /quarantin|member failed|\bERROR\b/
/** The last voter of a version has no majority while it leaves. */
const WHILE_LEAVING = /leaving the cluster[^]*?agent stopped/g

/** Follows "Upgrade a cluster" in docs/compatibility.md. */
export const check: Check = {
  name: 'upgrade',
  title: 'agents are upgraded one by one and rolled back, without a missing instance or a lost write',
  smallTimeoutMs: 900_000, // includes the first build of the previous version
  async run(size, report, signal) {
    report.progress('preparing both versions')
    using versions = await prepareVersions(signal)
    if (versions === undefined) return report.skip('the history is missing; run "git fetch --unshallow --tags"')
    const { title, previous, next, mismatched } = versions
    report.figure('upgrade', title)
    report.progress('library nodes of both versions')
    await checkMixedNodes(versions, report)

    const { agents, holdMs } = SIZES[size]
    await using service = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
    await once(service, 'listening')
    await using cluster = new MixedAgents(agents)
    const hosts = await startCluster(cluster, agents, previous, (service.address() as AddressInfo).port)
    await using clients = new Clients(hosts, { configured: agents, registered: agents, external: 1 })
    let slowestMs = 0
    for (const [step, root] of [
      ['upgrade', next],
      ['rollback', previous],
    ] as const) {
      await addNewcomer(cluster, `before-${step}`, root, clients, report)
      for (const [at, host] of hosts.entries()) {
        report.progress(`${step} of ${host.name}`)
        const startedAt = performance.now()
        report.expect((await host.stop('SIGTERM')) === 0, `${host.name} did not exit cleanly for its ${step}`)
        await host.start(root)
        slowestMs = Math.max(slowestMs, performance.now() - startedAt)
        const writes = clients.acknowledged.length
        const heldUntil = performance.now() + holdMs
        const hasRun = (): boolean => clients.acknowledged.length > writes + 50 && performance.now() > heldUntil
        await waitUntil('the clients have written more keys', () => signal.aborted || hasRun())
        signal.throwIfAborted()
        await untilAllHave(hosts, clients)
        if (at === 0) await expectMismatch([host, hosts[1] as Host], mismatched.length > 0, report)
      }
      await expectMismatch(hosts.slice(0, 1), false, report)
    }
    report.figure('slowest replacement', Math.round(slowestMs), 'ms')
    for (const [kind, count] of Object.entries(clients.answers)) report.figure(`answers (${kind})`, count)
    const { violations } = clients
    report.figure('wrong or missing answers', violations.length)
    report.expect(violations.length === 0, [...new Set(violations)].slice(0, 10).join('\n    '))
    for (const { name, log } of cluster.hosts) {
      const serving = log.join('\n').replaceAll(WHILE_LEAVING, '').split('\n')
      const harm = log.find((line) => HARM.test(line)) ?? serving.find((line) => line.includes('minority'))
      report.expect(harm === undefined, `${name} logged: ${harm}`)
      const isLogged = log.some((line) => line.includes(MISMATCH))
      report.expect(isLogged === mismatched.length > 0, `${name} has logged a mismatch: ${isLogged}`)
    }
    await plantFaults(hosts, clients, report)
  },
}

/** Starts the agents with a service from the configuration, one from the API, an external node and a key. */
async function startCluster(cluster: MixedAgents, size: number, root: string, port: number): Promise<Host[]> {
  const configured = { name: 'configured', port, check: { tcp: `127.0.0.1:${port}`, interval: '1s' } }
  const hosts: Host[] = []
  for (let at = 1; at <= size; at++) hosts.push(await cluster.add(`n${at}`, ['--service', JSON.stringify(configured)]))
  const first = hosts[0] as Host
  await first.start(root)
  await Promise.all(hosts.slice(1).map((host) => host.start(root)))
  for (const host of hosts)
    await host.call('PUT', '/v1/agent/service/register', {
      Name: 'registered',
      Check: { TTL: '1h', Status: 'passing' },
    })
  await first.call('PUT', '/v1/catalog/register', { Node: 'db', Address: '10.0.0.9', Service: { Service: 'external' } })
  await first.call('PUT', FIRST_KEY, 'v')
  for (const host of hosts) {
    const count = async (path: string): Promise<number> => {
      const { status, text } = await host.call('GET', path)
      return status === 200 ? (JSON.parse(text) as unknown[]).length : 0
    }
    const paths = ['configured', 'registered', 'external'].map((name) => `/v1/health/service/${name}?passing`)
    const hasAll = async (): Promise<boolean> =>
      (await Promise.all([...paths, FIRST_KEY].map(count))).join() === [size, size, 1, 1].join()
    await waitUntil(`${host.name} has all instances and the first key`, hasAll, { everyMs: 100 })
  }
  return hosts
}

/** Joins an agent with an empty data directory to a cluster in which only the other version has the data. */
async function addNewcomer(cluster: MixedAgents, name: string, root: string, clients: Clients, report: Report) {
  report.progress(`a new host ${name}`)
  const hosts = cluster.hosts.filter(({ epoch }) => epoch % 2 === 1)
  const host = await cluster.add(name)
  await host.start(root)
  const paths = [FIRST_KEY, '/v1/catalog/service/external']
  for (const { status, text } of await Promise.all(paths.map((path) => host.call('GET', path))))
    report.expect(status >= 500 || (status === 200 && text.trim() !== '[]'), `${name} answers ${status} ${text}`)
  await host.call('PUT', `/v1/kv/load/${name}`, `load/${name}`)
  clients.acknowledged.push(`load/${name}`)
  await untilAllHave([...hosts, host], clients)
  await host.command('leave')
  await host.stop('SIGTERM')
}

async function untilAllHave(hosts: readonly Host[], clients: Clients): Promise<void> {
  const keys = [...clients.acknowledged]
  for (const host of hosts) {
    let absent: string[] = []
    const hasAll = async (): Promise<boolean> => (absent = await absentKeys(host, keys)).length === 0
    const seen = (): string => `it lacks ${absent.length} of ${keys.length}`
    await waitUntil(`${host.name} has every acknowledged write`, hasAll, { everyMs: 250, timeoutMs: 60_000, seen })
  }
}

async function expectMismatch(hosts: readonly Host[], isExpected: boolean, report: Report): Promise<void> {
  for (const host of hosts) {
    const output = await host.command('doctor')
    const isReported = output.replaceAll(/\s+/g, ' ').includes(MISMATCH)
    report.expect(isReported === isExpected, `hearsay doctor on ${host.name}:\n${output}`)
  }
}

/** The controls: the clients notice a deleted key, and an agent that leaves instead of restarting. */
async function plantFaults([first, second]: readonly Host[], clients: Clients, report: Report): Promise<void> {
  const keys = clients.acknowledged.slice(0, 2)
  await first?.call('DELETE', `/v1/kv/${keys[0]}`)
  report.expect((await absentKeys(first as Host, keys)).join() === keys[0], 'a lost write goes unnoticed')
  await second?.command('leave')
  for (const kind of ['DNS', 'HTTP']) {
    const isNoticed = (): boolean => clients.violations.some((text) => text.startsWith(`${kind} on ${first?.name}`))
    await waitUntil(`the ${kind} clients notice a missing instance`, isNoticed)
  }
}
