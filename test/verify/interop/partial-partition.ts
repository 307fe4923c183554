import { setTimeout as sleep } from 'node:timers/promises'
import { ForkedProcess } from '../../../bench/support/forked-process.ts'
import { monotonicNow } from '../../e2e/chaos/history.ts'
import { primaryIp, RoutedHosts } from '../../e2e/nat/routed-hosts.ts'
import {
  type Command,
  type Interval,
  KEYS,
  NAMES,
  notWorkingSince,
  type Observations,
  overlapping,
} from '../../features/partition/partial/observations.ts'
import { builtScript } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const RULESET = `add table ip router
add chain ip router forward { type filter hook forward priority filter; }
`
/** How long each fault lasts at least. The full size outlasts every timeout of the transport and the failure detector. */
const FAULT_MS: Readonly<Record<CheckSize, number>> = { small: 0, full: 25_000 }
const MAX_REROUTE_MS = 3000

/** Stops the packets from some hosts to others. */
const block = (from: readonly number[], to: readonly number[], verdict = 'drop'): string =>
  `add rule ip router forward ip saddr { ${from.map(primaryIp).join()} } ip daddr { ${to.map(primaryIp).join()} } ${verdict}\n`
const cut = (left: readonly number[], right: readonly number[], verdict?: string): string =>
  block(left, right, verdict) + block(right, left, verdict)

const FAULTS: Readonly<Record<string, string>> = {
  'a broken link': cut([0], [4]),
  'a bridge': cut([0, 1], [3, 4]),
  'a one-way link': block([1], [3]),
  'a link that rejects packets': cut([2], [4], 'reject'),
}

type Ask = (command: Command) => Promise<Observations[]>

/** Every feature works around broken links between real processes, and `requireQuorum` is exclusive in a partition. */
export const check: Check = {
  name: 'partial-partition',
  title:
    'five encrypted processes keep every feature working under a broken link, a bridge and a one-way link, and never share a key or a singleton in a full partition',
  async run(size, report, signal) {
    using network = createNetwork(report)
    if (network === undefined) return
    const script = builtScript('test/features/partition/partial/member-process.js')
    const members = NAMES.map((name, host) => {
      const wrapper = ['ip', ...network.argumentsFor(host, [])]
      return new ForkedProcess<Command, Observations>(script, [name, primaryIp(host), primaryIp(0)], undefined, wrapper)
    })
    const ask: Ask = (command) => {
      signal.throwIfAborted()
      return Promise.all(members.map((member) => member.request(command)))
    }
    try {
      await ask('start')
      await waitForFeatures(ask)
      await ask('reset')
      for (const [fault, rules] of Object.entries(FAULTS)) {
        report.progress(fault)
        network.apply(rules)
        await Promise.all([waitForFeatures(ask), sleep(FAULT_MS[size], undefined, { signal })])
        await waitForFeatures(ask)
        const during = await ask('read')
        network.apply('flush chain ip router forward\n')
        const isDirect = async (): Promise<boolean> => (await ask('read')).every(({ relayed }) => relayed.length === 0)
        const returnMs = await waitUntil('all connections are direct again', isDirect, { everyMs: 100 })
        await waitForFeatures(ask)
        reportFault(fault, during, await ask('reset'), returnMs, size, report)
      }
      report.progress('a full partition')
      await runPartition(network, ask, report)
    } finally {
      await Promise.all(members.map((member) => member.kill()))
    }
  },
}

function createNetwork(report: Report): RoutedHosts | undefined {
  try {
    return new RoutedHosts('partial', NAMES.length, RULESET)
  } catch (error) {
    report.skip(`cannot create network namespaces (requires Linux, root, iproute2 and nftables): ${String(error)}`)
    return undefined
  }
}

/** Waits until an operation that began after now has worked, for every feature and pair of members. */
async function waitForFeatures(ask: Ask): Promise<void> {
  const at = monotonicNow()
  const seen = async (): Promise<string[]> => notWorkingSince(at, await ask('read'))
  await waitUntil('every feature works between all members', async () => (await seen()).length === 0, {
    everyMs: 200,
    seen,
  })
}

function reportFault(
  fault: string,
  during: readonly Observations[],
  after: readonly Observations[],
  returnMs: number,
  size: CheckSize,
  report: Report,
): void {
  const pairs = during.flatMap(({ relayed }) => relayed).length / 2
  const slowestMs = Math.max(...after.map(({ slowestRequestMs }) => slowestRequestMs))
  report.figure(`${fault}: relayed pairs`, pairs)
  report.figure(`${fault}: slowest request`, slowestMs, 'ms')
  report.figure(`${fault}: return to the direct path`, returnMs, 'ms')
  report.expect(pairs > 0, `${fault} caused no relaying`)
  if (size === 'full') report.expect(slowestMs <= MAX_REROUTE_MS, `${fault} delayed a request by ${slowestMs} ms`)
  for (const [i, { errors }] of after.entries())
    for (const error of [...new Set(errors)].slice(0, 5)) report.expect(false, `${fault}: on ${NAMES[i]}, ${error}`)
}

/** Cuts off the singleton's member and one other, until the majority has taken everything over. */
async function runPartition(network: RoutedHosts, ask: Ask, report: Report): Promise<void> {
  const intervals = async (): Promise<Interval[]> => (await ask('read')).flatMap((member) => member.intervals)
  const isRunning = ({ resource, requireQuorum, to }: Interval): boolean =>
    resource === 'singleton' && requireQuorum && to > monotonicNow()
  await waitUntil('the singleton runs', async () => (await intervals()).some(isRunning))
  const owner = NAMES.indexOf((await intervals()).find(isRunning)?.member ?? '')
  const minority = [owner, (owner + 1) % NAMES.length]
  const majority = [...NAMES.keys()].filter((host) => !minority.includes(host))
  const cutAt = monotonicNow()
  network.apply(cut(minority, majority))
  const hasTakenOver = async (): Promise<boolean> => {
    const now = monotonicNow()
    const held = (await intervals()).filter(
      ({ member, to }) => majority.includes(NAMES.indexOf(member)) && to > now - 500,
    )
    const count = (requireQuorum: boolean): number =>
      new Set(held.filter((next) => next.requireQuorum === requireQuorum).map(({ resource }) => resource)).size
    return count(true) === KEYS.length + 1 && count(false) === KEYS.length + 1
  }
  await waitUntil('the majority has all keys and singletons', hasTakenOver, { everyMs: 200 })
  report.figure('a full partition: takeover by the majority', monotonicNow() - cutAt, 'ms')
  const control = async (): Promise<string[]> => overlapping((await intervals()).filter((next) => !next.requireQuorum))
  const hasBothKinds = async (): Promise<boolean> =>
    (await control()).includes('singleton') && (await control()).length > 1
  await waitUntil('the ring and the singleton without a quorum overlap', hasBothKinds, { everyMs: 200 })
  network.apply('flush chain ip router forward\n')
  await waitForFeatures(ask)
  const shared = overlapping((await intervals()).filter(({ requireQuorum }) => requireQuorum))
  report.figure('keys and singletons with two owners, without a quorum', (await control()).length)
  report.figure('keys and singletons with two owners, with requireQuorum', shared.length)
  report.expect(shared.length === 0, `two members had ${shared.join(', ')} at once`)
}
