import { readFileSync } from 'node:fs'
import { ThreeHosts } from '../../e2e/diagnosis/three-hosts.ts'
import { inProject } from '../../support/project.ts'
import { TwoSwitches } from '../../support/two-switches.ts'
import type { Check, Report } from '../check.ts'

/** A command that an operator runs on a host, with the expected output and exit code. */
interface Expectation {
  readonly host: number
  readonly args: readonly string[]
  readonly patterns: readonly RegExp[]
  readonly code: number
}

/** For commands whose exit code depends on the load of the machine. Only the output is checked. */
const ANY_CODE = -1

const DURING_PARTITION: readonly Expectation[] = [
  {
    host: 0,
    args: ['why', 'web-3'],
    patterns: [
      /^why\tweb-3 was marked failed .*responds to neither direct nor indirect probes/m,
      /^advice\tCheck whether its host responds \("ping 10\.99\.0\.3"\)/m,
      /\tsuspected by web-[12]$/m,
      /\tdeclared failed by web-[12]$/m,
    ],
    code: 0,
  },
  { host: 2, args: ['why', 'web-1'], patterns: [/^why\t.*this node is the one that is isolated\.$/m], code: 0 },
  { host: 0, args: ['status'], patterns: [/^members\t2 alive, 1 failed: web-3$/m], code: 0 },
  {
    host: 0,
    args: ['diff-views'],
    patterns: [/^compared 2 members: all views agree$/m, /marked failed: web-3/],
    code: 0,
  },
  { host: 0, args: ['doctor'], patterns: [/^warning\tmembers\t.*web-3\n\t\t→ hearsay why web-3$/m], code: 4 },
  { host: 2, args: ['doctor'], patterns: [/^failed\tpartition\tthis node is in a minority of the 3/m], code: 4 },
]

const AFTER_HEALING: readonly Expectation[] = [
  {
    host: 0,
    args: ['why', 'web-3'],
    patterns: [
      /^why\tweb-3 has been alive again .*kept running.*so the network was probably partitioned\.$/m,
      /^advice\tCheck the switches/m,
    ],
    code: 0,
  },
  { host: 0, args: ['status'], patterns: [/^members\t3 alive$/m], code: 0 },
  { host: 0, args: ['diff-views'], patterns: [/^compared 3 members: all views agree$/m], code: 0 },
  { host: 2, args: ['doctor'], patterns: [/^ok\tmembers\t3 live members/m, /^ok\tstreams \(TCP\)\t/m], code: ANY_CODE },
]

/** The diagnostic commands explain a real network partition correctly. */
export const check: Check = {
  name: 'diagnosis',
  title: 'one of three hosts is partitioned and comes back: why, status, diff-views and doctor report it, with advice',
  smallTimeoutMs: 300_000,
  async run(_size, report, signal) {
    const network = createNetwork(report)
    if (network === undefined) return
    const hosts = new ThreeHosts(network)
    try {
      report.progress('waiting for the cluster to form')
      for (const host of [0, 1, 2]) {
        await hosts.until(host, 0)
        await hosts.untilQuorumStatus('majority', host)
      }
      network.setConnected(false)
      report.progress('waiting for both sides to detect the partition')
      await hosts.until(0, 1)
      await hosts.until(2, 2)
      await hosts.untilQuorumStatus('minority', 2)
      await runCommands(hosts, DURING_PARTITION, report, signal)
      network.setConnected(true)
      report.progress('waiting for the partition to heal')
      for (const host of [0, 1, 2]) {
        await hosts.until(host, 0)
        await hosts.untilQuorumStatus('majority', host)
      }
      await runCommands(hosts, AFTER_HEALING, report, signal)
    } finally {
      await hosts.close()
      network.close()
    }
  },
}

function createNetwork(report: Report): TwoSwitches | undefined {
  try {
    return new TwoSwitches(2, 1)
  } catch (error) {
    report.skip(`cannot create network namespaces (requires Linux, root and iproute2): ${String(error)}`)
    return undefined
  }
}

/** Checks that the guide shows the real output, ignoring durations and whitespace. */
function expectInGuide(text: string, report: Report): void {
  const normalize = (some: string): string =>
    some.replaceAll(/(?:\d+ (?:d|h|min|s)\s?)+/g, 'TIME').replaceAll(/\s+/g, ' ')
  const guide = normalize(readFileSync(inProject('docs/observe.md'), 'utf8'))
  for (const line of text.split('\n').filter((one) => /^(?:why|advice)\t/.test(one))) {
    report.expect(guide.includes(normalize(line)), `docs/observe.md does not show: ${line}`)
  }
}

async function runCommands(
  hosts: ThreeHosts,
  expectations: readonly Expectation[],
  report: Report,
  signal: AbortSignal,
): Promise<void> {
  for (const { host, args, patterns, code } of expectations) {
    signal.throwIfAborted()
    const command = `hearsay ${args.join(' ')}`
    report.progress(`${command} on web-${host + 1}`)
    const end = await hosts.run(host, ...args)
    const text = end.stdout + end.stderr
    report.note(`web-${host + 1}$ ${command}\n${text}`)
    expectInGuide(text, report)
    const unmatched = patterns.filter((label) => !label.test(text))
    report.figure(
      `${command} on web-${host + 1}`,
      `${patterns.length - unmatched.length} of ${patterns.length}`,
      'patterns',
    )
    report.expect(
      unmatched.length === 0,
      `${command} on web-${host + 1} does not match ${unmatched.join(', ')}:\n${text}`,
    )
    report.expect(code === ANY_CODE || end.code === code, `${command} on web-${host + 1} exited with ${end.code}`)
  }
}
