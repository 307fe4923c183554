import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { MemberPlan } from '../../e2e/nat/member-process.ts'
import { primaryIp, RoutedHosts, secondaryIp } from '../../e2e/nat/routed-hosts.ts'
import { TestProcess } from '../../support/child-process.ts'
import { builtScript } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const FEATURES = ['membership', 'topics', 'CRDTs', 'stores', 'payloads', 'rpc', 'UDP']
const PORT = 7946
/** The full size then watches for false failures, for longer than the push-pull interval. */
const PLANS = {
  small: { hosts: [0, 1, 2], payloadBytes: 200_000, watchMs: 0 },
  full: { hosts: [0, 1, 2, 3, 4], payloadBytes: 8_000_000, watchMs: 40_000 },
}

/** A network in which traffic does not come from the address that its sender advertises. */
interface Topology {
  readonly name: string
  bind(host: number): string
  advertise(host: number): string
  /** Returns the router's nftables rules for a host. Every counter must match, which shows that the rule is in use. */
  rules(host: number): readonly string[]
}

const mappedAddress = (host: number): string => `198.51.100.1:${30_000 + host}`

/** Maps a public port to the host. The host's own address is unreachable. */
const portMapping = (host: number): string[] => [
  ...['tcp', 'udp'].map(
    (protocol) => `prerouting ${protocol} dport ${30_000 + host} counter dnat to ${primaryIp(host)}:${PORT}`,
  ),
  `forward ip daddr ${primaryIp(host)} ct status ! dnat drop`,
]

const TOPOLOGIES: readonly Topology[] = [
  {
    name: 'secondary-addresses',
    bind: (host) => `${host === 1 ? secondaryIp(host) : '0.0.0.0'}:${PORT}`,
    advertise: (host) => `${secondaryIp(host)}:${PORT}`,
    // Host 1 is bound to its secondary address and must dial the seed from it. The others use their primary address.
    rules: (host) => [`forward ip saddr ${primaryIp(host)} ${host === 1 ? 'drop' : 'counter'}`],
  },
  { name: 'port-mapping', bind: () => `0.0.0.0:${PORT}`, advertise: mappedAddress, rules: portMapping },
  {
    name: 'source-nat',
    bind: (host) => `${primaryIp(host)}:${PORT}`,
    advertise: mappedAddress,
    // All hosts appear to send from one address, which none of them advertises, and from random ports.
    rules: (host) => [
      ...portMapping(host),
      `postrouting ip saddr ${primaryIp(host)} counter snat to 203.0.113.1 random`,
    ],
  },
]

const CHAINS = `add table ip router
add chain ip router prerouting { type nat hook prerouting priority dstnat; }
add chain ip router forward { type filter hook forward priority filter; }
add chain ip router postrouting { type nat hook postrouting priority srcnat; }
`

/** Members are identified by more than their source address, so address translation by the kernel changes nothing. */
export const check: Check = {
  name: 'nat',
  title: 'topics, stores, CRDTs, payloads and rpc work with secondary addresses, port mapping and source NAT',
  smallTimeoutMs: 240_000,
  async run(size, report, signal) {
    const { hosts } = PLANS[size]
    for (const topology of TOPOLOGIES) {
      report.progress(topology.name)
      const rules = hosts.flatMap((host) => topology.rules(host)).map((rule) => `add rule ip router ${rule}\n`)
      using network = createNetwork(topology.name, hosts.length, CHAINS + rules.join(''), report)
      if (network === undefined) return
      await runMembers(topology, network, size, report, signal)
      report.expect(!network.counters().includes(0), `${topology.name}: a rule of the router matched no traffic`)
    }
  },
}

function createNetwork(name: string, hosts: number, ruleset: string, report: Report): RoutedHosts | undefined {
  try {
    return new RoutedHosts(name, hosts, ruleset)
  } catch (error) {
    report.skip(`cannot create network namespaces (requires Linux, root, iproute2 and nftables): ${String(error)}`)
    return undefined
  }
}

async function runMembers(
  topology: Topology,
  network: RoutedHosts,
  size: CheckSize,
  report: Report,
  signal: AbortSignal,
): Promise<void> {
  const { hosts, payloadBytes, watchMs } = PLANS[size]
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-nat-'))
  const members = hosts.map((host) => {
    const others = hosts
      .filter((other) => other !== host)
      .map((other) => [`n${other}`, topology.advertise(other)] as const)
    const addresses = { bind: topology.bind(host), advertise: topology.advertise(host), seed: topology.advertise(0) }
    const plan: MemberPlan = {
      name: `n${host}`,
      ...addresses,
      others: Object.fromEntries(others),
      folder,
      payloadBytes,
    }
    const command = [process.execPath, builtScript('test/e2e/nat/member-process.js'), JSON.stringify(plan)]
    return new TestProcess('ip', network.argumentsFor(host, command))
  })
  const outputs = (): string[] => members.map(({ output }) => output)
  const allWork = (): boolean => outputs().every((text) => FEATURES.every((name) => text.includes(`works: ${name}\n`)))
  const hasCrash = (): boolean => members.some(({ child }) => child.exitCode !== null)
  try {
    const isOver = (): boolean => allWork() || hasCrash() || signal.aborted
    const ms = await waitUntil(`${topology.name}: all features work`, isOver, { timeoutMs: 70_000, seen: outputs })
    report.figure(`${topology.name}: all features worked after`, ms / 1000, 's')
    await sleep(watchMs, undefined, { signal })
    const isHealthy = allWork() && !hasCrash() && !outputs().some((text) => text.includes('failed: n'))
    report.expect(isHealthy, `${topology.name}: ${JSON.stringify(outputs())}`)
  } finally {
    await Promise.all(members.map((member) => member.kill()))
    rmSync(folder, { recursive: true, force: true })
  }
}
