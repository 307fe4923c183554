// Takes three agents through one incident, on a private machine. Arguments: the incident, the size, and the paths of openssl and etcd.
import { readFileSync } from 'node:fs'
import { get } from 'node:https'
import { CertificateAuthority, replaceFiles } from '../../support/certificates.ts'
import { TestProcess } from '../../support/child-process.ts'
import { DnsServer } from '../../support/dns-server.ts'
import { addressesOf, GATEWAY, type Host, sh, Site } from './site.ts'

const [incident = '', size, openssl = '', etcd = ''] = process.argv.slice(2)
const ETCD_URL = `http://${GATEWAY}:2379`
const authority = await CertificateAuthority.create(openssl)
const files = await authority.issue('agent')
const SETTINGS: Record<string, object> = {
  certificate: { https: '0.0.0.0:8501', httpsTls: { cert: files.cert, key: files.key } },
  etcd: { strongStore: `etcd:${ETCD_URL}` },
  'read-only-disk': { strongStore: 'embedded:host-1', stores: { notes: {} } },
}
// The small size runs beside other tests, where starting a process can take longer than the default grace period.
const site = new Site({ ...SETTINGS[incident], ...(size === 'small' && { restartGraceMs: 90_000 }) })
if (size === 'full') site.startLock = process.argv[1]
const first = site.hosts[0] as Host
const names = await DnsServer.start(53, GATEWAY)
for (const { name: label, ip } of [...site.hosts, { name: 'mail', ip: GATEWAY }])
  names.records.set(`${label}.corp.test`, [{ type: 'A', name: `${label}.corp.test`, data: ip }])

async function expectDegraded(finding: string, hosts?: Host[]): Promise<void> {
  await site.expectChanges()
  await site.until(`${finding} is reported`, async (host) => (await host.findings()).includes(finding), hosts)
  await site.expectChanges()
}

/** Expects service during a fault that has just begun, after a restart and after a reboot. Then expects a recovery. */
async function outlast(finding: string, repair: () => unknown): Promise<void> {
  site.step = 'the incident'
  await expectDegraded(finding)
  site.expected.delete('mail') // a new process has no address from before the incident
  site.step = 'a restart'
  await site.restart(first)
  site.step = 'a reboot'
  await site.boot(site.hosts)
  await expectDegraded(finding)
  site.step = 'the recovery'
  await repair()
  await site.expectHealthy()
}

function servesHttps({ ip }: Host): Promise<boolean> {
  const options = { ca: readFileSync(files.ca), servername: 'agent.example', agent: false }
  return new Promise((resolve) =>
    get(`https://${ip}:8501/metrics`, options, (response) => resolve(response.resume().statusCode === 200)).on(
      'error',
      () => resolve(false),
    ),
  )
}

async function losePower(lost: Host): Promise<void> {
  await site.start()
  const others = site.hosts.filter((host) => host !== lost)
  site.step = 'a power cut of all hosts'
  await site.boot(others)
  await site.expectChanges()
  await site.boot(site.hosts)
  site.step = 'a power cut of one host'
  site.expected.set('web', new RegExp(`^(${addressesOf(others)}|${addressesOf(site.hosts)})$`)) // until it is detected
  site.serving.delete(lost)
  await lost.cutPower()
  await site.until('the host is not listed', async (host) => (await host.resolve('web')) === addressesOf(others))
  await site.expectChanges()
}

const INCIDENTS: Record<string, () => Promise<void>> = {
  // regression: name-server-outage-fails-localhost-checks
  async 'name-server'() {
    await site.start()
    site.expected.set('mail', site.expected.get('web') as RegExp)
    names.isMute = true
    await outlast('ERR_NAME_SERVER', () => (names.isMute = false))
  },
  // regression: expired-certificate-stops-whole-agent
  async certificate() {
    await site.start()
    await site.until('HTTPS works', servesHttps)
    replaceFiles(files, await authority.issueBetween('brief', Date.now() - 60_000, Date.now() + 15_000))
    await site.until('the certificate has expired', async (host) => !(await servesHttps(host)))
    await outlast('ERR_BAD_CERTIFICATE', async () => replaceFiles(files, await authority.issue('renewed')))
    await site.until('HTTPS works', servesHttps)
  },
  async etcd() {
    const urls = [`--listen-client-urls=${ETCD_URL}`, `--advertise-client-urls=${ETCD_URL}`]
    const server = new TestProcess(etcd, ['--data-dir=/run/etcd', ...urls])
    await site.start()
    await server.pause()
    await outlast('ERR_STRONG_STORE', () => server.signal('SIGCONT'))
  },
  async 'full-disk'() {
    await site.start()
    for (const host of site.hosts) {
      sh(`! cat /dev/zero > ${host.folder}/disk/filler 2> /dev/null`)
      await host.http('/v1/agent/check/register', { Name: 'large', ServiceID: 'mail', ...LARGE_CHECK })
    }
    await outlast('ERR_DISK_FULL', async () => {
      await site.restart(first) // the statuses on its disk are now from an earlier boot
      sh('rm /run/host-*/disk/filler')
    })
  },
  async 'read-only-disk'() {
    await site.start()
    site.step = 'a reboot'
    await site.boot(site.hosts, () => sh(`mount -o remount,ro ${first.folder}/disk`))
    await expectDegraded('ERR_FILE', [first])
    site.step = 'the recovery'
    sh(`nsenter --target ${first.agent?.pid} --mount mount -o remount,rw /var/lib`)
    await site.expectHealthy()
  },
  ...Object.fromEntries(site.hosts.map((host) => [`power-${host.name}`, () => losePower(host)])),
}
/** Does not fit into the last block of the journal. */
const LARGE_CHECK = { TTL: '1h', Status: 'passing', Notes: 'x'.repeat(4000) }

await (INCIDENTS[incident] as () => Promise<void>)().catch((error: Error) =>
  site.wrong.add(`during ${site.step}: ${error.message}`),
)
if (site.wrong.size > 0) for (const { name, agent } of site.hosts) console.error(name, agent?.output.slice(-1500))
console.log(JSON.stringify({ problems: [...site.wrong], answers: site.answers, slowestBootMs: site.slowestBootMs }))
authority[Symbol.dispose]()
process.exit()
