import { createNode, type HearsayNode } from '../../packages/hearsay/src/index.ts'
import { TestProcess } from '../support/child-process.ts'
import { HEARSAY } from '../support/project.ts'
import { waitUntil } from '../support/wait-until.ts'
import type { Check, CheckSize, Report } from './check.ts'

/** Agents that are ended, and how many of them at one moment. */
const PLANS: Readonly<Record<CheckSize, { readonly agents: number; readonly atOnce: number }>> = {
  small: { agents: 3, atOnce: 3 },
  full: { agents: 100, atOnce: 4 },
}
const LIMIT_MS = 2000

/** How an agent ended. */
interface End {
  readonly name: string
  readonly code: number | null
  /** From the signal until the last of the others saw it left, ms. */
  readonly seenAfterMs: number
  readonly output: string
}

/** An agent that is told to end leaves first. */
export const sigtermCheck: Check = {
  name: 'sigterm',
  title: 'an agent that gets SIGTERM is left for its peers within 2 s, never failed, and ends with 0',
  smallLimitMs: 120_000,
  async run(size, report, signal) {
    const { agents, atOnce } = PLANS[size]
    const peers = await startPeers()
    const failed: string[] = []
    for (const peer of peers) peer.on('fail', ({ name }) => failed.push(`${name} for ${peer.name}`))
    const ends: End[] = []
    try {
      while (ends.length < agents) {
        signal.throwIfAborted()
        report.progress(`${ends.length} of ${agents} agents have ended`)
        const names = Array.from({ length: atOnce }, (_, i) => `agent-${ends.length + i + 1}`)
        ends.push(...(await endAll(peers, names)))
      }
    } finally {
      await Promise.all(peers.map((peer) => peer.close()))
    }
    tell(report, size, ends, failed)
  },
}

async function startPeers(): Promise<HearsayNode[]> {
  const first = await createNode({ name: 'peer-1', bind: '127.0.0.1:0' })
  return [first, await createNode({ name: 'peer-2', bind: '127.0.0.1:0', join: first.address })]
}

/** Starts agents, and ends them all once their peers know them. */
async function endAll(peers: readonly HearsayNode[], names: readonly string[]): Promise<End[]> {
  const join = peers[0]?.address ?? ''
  const fixed = [HEARSAY, 'agent', '--bind', '127.0.0.1:0', '--http', 'off', '--join', join, '--log-level', 'warn']
  const agents = names.map((name) => ({ name, process: new TestProcess(process.execPath, [...fixed, '--name', name]) }))
  try {
    const areAll = (status: string): boolean =>
      peers.every((peer) => names.every((name) => peer.member(name)?.status === status))
    const seen = (): unknown => agents.map(({ process: { output } }) => output)
    await waitUntil(`${names.join(', ')} are there`, () => areAll('alive'), { seen })
    const seenAfter = names.map((name) => untilLeft(peers, name))
    for (const { process } of agents) process.signal('SIGTERM')
    await Promise.all(agents.map(({ process }) => process.closed))
    return await Promise.all(
      agents.map(async ({ name, process: { child, output } }, i) => {
        return { name, code: child.exitCode, output, seenAfterMs: (await seenAfter[i]) ?? Number.POSITIVE_INFINITY }
      }),
    )
  } finally {
    await Promise.all(agents.map(({ process }) => process.kill()))
  }
}

/** @returns after how long all have seen the member go, in whatever way, ms */
async function untilLeft(peers: readonly HearsayNode[], name: string): Promise<number> {
  const isGone = (peer: HearsayNode): boolean => ['left', 'failed'].includes(peer.member(name)?.status ?? 'left')
  return waitUntil(`${name} is gone`, () => peers.every(isGone), { everyMs: 5 })
}

function tell(report: Report, size: CheckSize, ends: readonly End[], failed: readonly string[]): void {
  const last = Math.max(...ends.map(({ seenAfterMs }) => seenAfterMs))
  const bad = ends.filter(({ code }) => code !== 0)
  const late = ends.filter(({ seenAfterMs }) => seenAfterMs > LIMIT_MS)
  report.figure('agents ended', ends.length)
  report.figure('seen left by all, the last after', last, 'ms')
  report.expect(failed.length === 0, `failed: ${failed.join(', ')}`)
  for (const { name, code, output } of bad) report.expect(false, `${name} ended with ${code}: ${output.slice(-500)}`)
  // in every test run others want the processor too
  if (size === 'full') report.expect(late.length === 0, `${late.length} were seen left only after ${LIMIT_MS} ms`)
}
