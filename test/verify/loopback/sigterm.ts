import { createNode, type HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { TestProcess } from '../../support/child-process.ts'
import { HEARSAY } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, CheckSize, Report } from '../check.ts'

/** How many agents to terminate in total, and how many at once. */
const PLANS: Readonly<Record<CheckSize, { readonly agents: number; readonly concurrency: number }>> = {
  small: { agents: 3, concurrency: 3 },
  full: { agents: 100, concurrency: 4 },
}
const MAX_EXIT_MS = 2000

/** How an agent exited. */
interface Exit {
  readonly name: string
  readonly code: number | null
  /** The time from the signal until every peer saw the agent leave, in milliseconds. */
  readonly seenAfterMs: number
  readonly output: string
}

/** An agent leaves the cluster gracefully on SIGTERM. */
export const check: Check = {
  name: 'sigterm',
  title: 'on SIGTERM an agent is seen as left within 2 s, never as failed, and exits with 0',
  async run(size, report, signal) {
    const { agents, concurrency } = PLANS[size]
    const peers = await startPeers()
    const failed: string[] = []
    for (const peer of peers) peer.on('fail', ({ name }) => failed.push(`${name} for ${peer.name}`))
    const exits: Exit[] = []
    try {
      while (exits.length < agents) {
        signal.throwIfAborted()
        report.progress(`${exits.length} of ${agents} agents have exited`)
        const names = Array.from({ length: concurrency }, (_, i) => `agent-${exits.length + i + 1}`)
        exits.push(...(await terminateAll(peers, names)))
      }
    } finally {
      await Promise.all(peers.map((peer) => peer.close()))
    }
    reportExits(report, size, exits, failed)
  },
}

async function startPeers(): Promise<HearsayNode[]> {
  const first = await createNode({ name: 'peer-1', bind: '127.0.0.1:0' })
  return [first, await createNode({ name: 'peer-2', bind: '127.0.0.1:0', join: first.address })]
}

/** Starts agents, waits until the peers know them, and sends them all SIGTERM. */
async function terminateAll(peers: readonly HearsayNode[], names: readonly string[]): Promise<Exit[]> {
  const join = peers[0]?.address ?? ''
  const fixed = [HEARSAY, 'agent', '--bind', '127.0.0.1:0', '--http', 'off', '--join', join, '--log-level', 'warn']
  const agents = names.map((name) => ({ name, process: new TestProcess(process.execPath, [...fixed, '--name', name]) }))
  try {
    const areAll = (status: string): boolean =>
      peers.every((peer) => names.every((name) => peer.member(name)?.status === status))
    const seen = (): unknown => agents.map(({ process: { output } }) => output)
    await waitUntil(`${names.join(', ')} have joined`, () => areAll('alive'), { seen })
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

/** Returns the time in milliseconds until every peer sees the member as left or failed. */
async function untilLeft(peers: readonly HearsayNode[], name: string): Promise<number> {
  const isGone = (peer: HearsayNode): boolean => ['left', 'failed'].includes(peer.member(name)?.status ?? 'left')
  return waitUntil(`${name} is gone`, () => peers.every(isGone), { everyMs: 5 })
}

function reportExits(report: Report, size: CheckSize, exits: readonly Exit[], failed: readonly string[]): void {
  const last = Math.max(...exits.map(({ seenAfterMs }) => seenAfterMs))
  const bad = exits.filter(({ code }) => code !== 0)
  const late = exits.filter(({ seenAfterMs }) => seenAfterMs > MAX_EXIT_MS)
  report.figure('agents terminated', exits.length)
  report.figure('slowest leave', last, 'ms')
  report.expect(failed.length === 0, `failed: ${failed.join(', ')}`)
  for (const { name, code, output } of bad) report.expect(false, `${name} exited with ${code}: ${output.slice(-500)}`)
  // The small size shares the CPU with other tests, so it checks no timing.
  if (size === 'full')
    report.expect(late.length === 0, `${late.length} agents took more than ${MAX_EXIT_MS} ms to be seen as left`)
}
