// Runs on the private machine of the check `consul-applications`, and prints a `ScenarioResult`.
import { writeSync } from 'node:fs'
import { CollectingReport } from '../../../verify/report.ts'
import { Workload } from './application.ts'
import { type Host, startHosts } from './hosts.ts'
import { OpenTofu } from './opentofu.ts'
import { Patroni } from './patroni.ts'
import { Vault } from './vault.ts'

/** The findings of the scenario. */
export type ScenarioResult = Pick<CollectingReport, 'figures' | 'failures'>

const report = new CollectingReport((text) => console.error(new Date().toISOString(), text))
const hosts = await startHosts()
const except = (host: Host): Host[] => hosts.filter((other) => other !== host)
let workloads: Workload[] = []
try {
  await run(process.argv[2] === 'full')
} catch (error) {
  report.expect(false, String(error))
}
if (!report.passed)
  for (const { name, processes } of hosts)
    for (const [program, { output }] of processes) writeSync(2, `--- ${program} on ${name}\n${output.slice(-2000)}\n`)
const result: ScenarioResult = { figures: report.figures, failures: report.failures }
process.stdout.write(JSON.stringify(result), () => process.exit())

async function run(isFull: boolean): Promise<void> {
  const applications = [new Patroni(hosts), new Vault(hosts), new OpenTofu(hosts)]
  await Promise.all(applications.map((application) => application.start()))
  workloads = applications.map((application) => new Workload(application, hosts))
  await recover()
  await partition(hosts[0])
  if (isFull) {
    report.progress('kill -9 of each leader')
    await Promise.all(workloads.map(killLeader))
    await recover()
    await restartAgents('SIGKILL', [await (workloads[0] as Workload).leader()])
  }
  await restartAgents('SIGTERM', isFull ? hosts : [await (workloads[0] as Workload).leader()])
  await expectServices()
  await Promise.all(workloads.map(audit))
}

/** Isolates the host of Patroni's primary and the active Vault, at a moment when OpenTofu holds its lock there. */
async function partition(host: Host): Promise<void> {
  report.progress(`partition of ${host.name}`)
  const leads = async (): Promise<boolean> =>
    (await Promise.all(workloads.map(({ application }) => application.isLeader(host)))).every(Boolean)
  await workloads[0]?.until(`and the others lead on ${host.name}`, leads)
  const heal = host.isolate()
  await Promise.all(workloads.map((workload) => measure('a partition', workload, except(host))))
  heal()
  await recover()
  for (const { application, terms } of workloads) {
    const next = Math.min(...except(host).map((other) => terms.get(other)?.from ?? Infinity))
    const marginMs = next - (terms.get(host)?.until ?? Number.NaN)
    if (Number.isFinite(marginMs) && application.name !== 'OpenTofu')
      report.figure(`${application.name}: time between the two leaders`, Math.round(marginMs / 100) / 10, 's')
  }
}

async function killLeader(workload: Workload): Promise<void> {
  const host = await workload.leader()
  const restart = await workload.application.kill(host)
  await measure('kill -9', workload, except(host))
  await restart()
}

async function restartAgents(signal: NodeJS.Signals, restarted: readonly Host[]): Promise<void> {
  report.progress(`restart of agents with ${signal}`)
  for (const host of restarted) await host.restartAgent(signal)
  await Promise.all(workloads.map((workload) => measure(`agents restart with ${signal}`, workload, hosts)))
  await recover()
}

async function measure(fault: string, workload: Workload, writers: readonly Host[]): Promise<void> {
  const ms = await workload.progress(writers)
  report.figure(`${workload.application.name}: next write after ${fault}`, Math.round(ms / 100) / 10, 's')
}

async function recover(): Promise<void> {
  report.progress('waiting until all hosts are healthy')
  for (const workload of workloads) await workload.until('is healthy', () => workload.application.isHealthy())
  await Promise.all(workloads.map((workload) => workload.progress(hosts)))
}

/** Clients find the leaders through the services that Patroni and Vault register. */
async function expectServices(): Promise<void> {
  for (const [at, path] of ['pg?tag=master', 'vault?tag=active'].entries()) {
    const workload = workloads[at] as Workload
    await workload.until(`lists its leader under ${path}`, async () => {
      const listed = (await hosts[0].ask(`health/service/${path}&passing`)).match(/(?<="Node":")host\d/g)
      return [...new Set(listed)].join() === (await workload.leader()).name
    })
  }
}

async function audit(workload: Workload): Promise<void> {
  const { application, acknowledged, overlaps } = workload
  await workload.stopWriting()
  report.figure(`${application.name}: acknowledged writes`, acknowledged.length)
  report.figure(`${application.name}: samples of the leaders`, workload.samples)
  acknowledged.push({ id: 'planted', host: hosts[0] }) // the control
  const lost = await workload.lost()
  report.expect(lost.join() === 'planted', `${application.name} has lost these writes: ${lost.join(', ')}`)
  report.expect(overlaps.length === 0, `${application.name} had two leaders: ${overlaps[0]} to ${overlaps.at(-1)}`)
  if (application.plantSecondLeader === undefined) return
  const known = overlaps.length
  await application.plantSecondLeader()
  await workload.until('is caught with a planted second leader', () => overlaps.length > known)
}
