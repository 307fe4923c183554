import { dnsQuery } from '../../../support/dns-client.ts'
import { waitUntil } from '../../../support/wait-until.ts'
import type { CheckSize, Report } from '../../../verify/check.ts'
import type { Cluster, InstanceId } from './cluster.ts'
import { checkCatalog, checkEvent, checkKv, checkLock, checkMembers, holdLock } from './consul-cli.ts'
import { type Follower, startFollowers } from './followers.ts'
import { NomadServers } from './nomad.ts'
import { checkNpmConsul, npmClient } from './npm-consul.ts'

const ALL: readonly InstanceId[] = ['web-1', 'web-2', 'web-3']
const TAGS = ['traefik.enable=true', 'traefik.http.routers.web.rule=PathPrefix(`/`)']

/** Changes the instances of `web` under live traffic, and waits after each change until every program has followed it. */
export async function runScenario(cluster: Cluster, size: CheckSize, report: Report): Promise<void> {
  const { agents, backends } = cluster
  const nomad = new NomadServers(cluster)
  const followers = await startFollowers(cluster)
  const step = async (name: string, change: () => unknown, expected: readonly InstanceId[]): Promise<void> => {
    report.progress(name)
    await change()
    const ports = expected.map((id) => backends[id].port)
    const times = await Promise.all(followers.map((follower) => untilFollowed(cluster, follower, ports, name)))
    report.figure(name, followers.map((follower, i) => `${follower.name} ${times[i]?.toFixed(1)}`).join(', '), 's')
  }
  const setHealth = (isHealthy: boolean) => (): unknown => (backends['web-2'].isHealthy = isHealthy)

  const commands = [checkKv, checkEvent, checkLock, checkNpmConsul].map((run) => run(cluster))
  await Promise.all([step('registration', () => register(cluster), ALL), ...commands, nomad.start()])
  await Promise.all([checkCatalog(cluster), checkMembers(cluster, 'alive')])

  if (size === 'small') {
    await step(
      'failing check and killed agent',
      () => Promise.all([setHealth(false)(), agents['host-2'].process.kill()]),
      ['web-1'],
    )
    await checkMembers(cluster, 'failed')
    await step('recovery of both', () => Promise.all([setHealth(true)(), cluster.startAgent('host-2')]), ALL)
    await nomad.untilListed(['edge', 'host-1'], true)
  } else {
    await step('failing check', setHealth(false), ['web-1', 'web-3'])
    await step('recovered check', setHealth(true), ALL)
    const untilLockMoves = await holdLock(cluster)
    await step('killed agent', () => agents['host-2'].process.kill(), ['web-1', 'web-2'])
    await Promise.all([checkMembers(cluster, 'failed'), untilLockMoves()])
    await step('restarted agent', () => cluster.startAgent('host-2'), ALL)
    await step('maintenance', () => cluster.consul('host-2', ['maint', '-enable']), ['web-1', 'web-2'])
    await step('end of maintenance', () => cluster.consul('host-2', ['maint', '-disable']), ALL)
    // The failing check shows that the programs reconnect.
    const restartEdge = async (): Promise<void> => {
      await agents.edge.process.kill()
      setHealth(false)()
      await Promise.all([cluster.startAgent('edge'), checkFirstAnswer(cluster, report)])
    }
    await step('restart of the clients’ own agent', restartEdge, ['web-1', 'web-3'])
    await step('deregistration', () => cluster.consul('host-2', ['services', 'deregister', '-id=web-3']), ['web-1'])
    report.progress('Nomad servers stop')
    await nomad.untilListed(['edge', 'host-1'], true)
    nomad.signal('host-1', 'SIGINT')
    await nomad.untilListed(['edge'], false)
    nomad.signal('edge', 'SIGKILL')
    await nomad.untilListed([], true)
  }

  for (const { name, traffic } of followers) {
    if (traffic === undefined) continue
    const { succeeded, failures } = traffic
    report.figure(`requests through ${name}`, succeeded + failures.length)
    report.expect(
      failures.length === 0,
      `${failures.length} requests through ${name} failed, first with ${failures[0]}`,
    )
  }
}

/** Queries `edge` as fast as possible while it starts. It must not say that `web` is gone before it has rejoined. */
async function checkFirstAnswer(cluster: Cluster, report: Report): Promise<void> {
  const question = { name: 'web.service.consul', type: 'SRV', tcp: true }
  let rcode = 'SERVFAIL'
  const isAnswered = async (): Promise<boolean> => {
    rcode = (await dnsQuery(`127.0.0.1:${cluster.dnsPort}`, question).catch(() => undefined))?.rcode ?? rcode
    return rcode !== 'SERVFAIL'
  }
  await waitUntil('the restarted agent answers DNS queries', isAnswered, { everyMs: 1 })
  report.expect(rcode === 'NOERROR', `the first answer of the restarted agent was ${rcode}`)
}

/** Registers `web-1` and `web-2` with the `consul` command, and `web-3` with the npm package. */
async function register(cluster: Cluster): Promise<void> {
  const [first, second, third] = ALL.map((id) => {
    const { port, healthUrl } = cluster.backends[id]
    return {
      name: 'web',
      id,
      port,
      tags: TAGS,
      check: { name: 'health', http: healthUrl, interval: '1s', timeout: '20s' },
    }
  })
  await cluster.consul('host-1', ['services', 'register', cluster.write('web.json', { services: [first, second] })])
  await npmClient(cluster, 'host-2').agent.service.register(third as NonNullable<typeof third>)
}

/** Returns the seconds until a program uses exactly these ports. */
async function untilFollowed(
  cluster: Cluster,
  follower: Follower,
  ports: readonly number[],
  change: string,
): Promise<number> {
  let seen = ''
  const expected = ports.toSorted((a, b) => a - b).join()
  const matches = async (): Promise<boolean> =>
    (seen = (await follower.ports()).toSorted((a, b) => a - b).join()) === expected
  const details = (): unknown => ({ expected, seen, log: follower.process?.output.slice(-1500) })
  return (await cluster.until(`${follower.name} follows the ${change}`, matches, details)) / 1000
}
