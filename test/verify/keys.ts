import type { KeyReport } from '../../packages/hearsay/src/index.ts'
import { KeyCluster, newKey } from '../interop/key-cluster.ts'
import { findPeer, missingPeer } from '../support/peers.ts'
import { waitUntil } from '../support/wait-until.ts'
import type { Check, Report } from './check.ts'

/** A Serf agent leaves its queries to gossip, which misses a member now and then; all of these may be asked twice. */
const TRIES = 3
const SIDE = 3

type Deed = 'install' | 'use' | 'remove'

/** The keys of a cluster of both kinds, changed from both sides, and whether who was away can come back. */
export const keysCheck: Check = {
  name: 'keys',
  title: 'three Serf agents and three hearsay nodes change keys for each other; who slept through it comes back',
  smallLimitMs: 240_000,
  async run(_size, report, signal) {
    const program = findPeer('serf')
    if (program === undefined) return report.skip(missingPeer('serf'))
    report.progress('start')
    const cluster = await KeyCluster.start(program, SIDE, SIDE)
    try {
      await changeFromBothSides(cluster, report, signal)
      await sleepThrough(cluster, report)
    } finally {
      await cluster.stop()
    }
    await sleepThroughSerfs(program, report)
  },
}

/** Each deed is done once from either side: two keys come, and two go. */
async function changeFromBothSides(cluster: KeyCluster, report: Report, signal: AbortSignal): Promise<void> {
  const [second, third] = [newKey(), newKey()]
  const steps: readonly [side: 'serf' | 'hearsay', deed: Deed, key: string][] = [
    ['serf', 'install', second],
    ['hearsay', 'use', second],
    ['serf', 'remove', cluster.key],
    ['hearsay', 'install', third],
    ['serf', 'use', third],
    ['hearsay', 'remove', second],
  ]
  for (const [side, deed, key] of steps) {
    signal.throwIfAborted()
    report.progress(`${side} ${deed}`)
    if (side === 'serf') await serfDoes(cluster, `-${deed}=${key}`, report)
    else expectAll(`hearsay: ${deed}`, await nodeDoes(cluster, deed, key), report)
  }
  await serfDoes(cluster, '-list', report)
  const listed = await cluster.nodes[1]?.keys.list({ reveal: true })
  expectAll('hearsay: list', listed, report)
  const isOne = listed?.keys[third] === 2 * SIDE && Object.keys(listed.keys).length === 1
  report.expect(isOne, `in the end there are ${Object.values(listed?.keys ?? {}).join(', ')} members with a key`)
}

function nodeDoes(cluster: KeyCluster, deed: Deed, key: string): Promise<KeyReport> | undefined {
  return cluster.nodes[0]?.keys[deed](key)
}

function expectAll(what: string, answer: KeyReport | undefined, report: Report): void {
  const { answered = 0, expected = 0, errors = {} } = answer ?? {}
  report.figure(what, `${answered} of ${expected}`)
  const isAll = answered === 2 * SIDE && expected === answered && Object.keys(errors).length === 0
  report.expect(isAll, `${what}: ${answered} of ${expected} answered: ${JSON.stringify(errors)}`)
}

/** Serf's command ends with 0 if all members have done it. */
async function serfDoes(cluster: KeyCluster, flag: string, report: Report): Promise<void> {
  let end = await cluster.serfKeys(0, flag)
  for (let tries = 1; tries < TRIES && end.code !== 0; tries++) end = await cluster.serfKeys(0, flag)
  const [name = ''] = flag.slice(1).split('=')
  report.figure(`serf: ${name}`, end.code === 0 ? `${2 * SIDE} of ${2 * SIDE}` : `exit code ${end.code}`)
  report.expect(end.code === 0, `serf keys -${name}: ${end.stdout.slice(-500)}${end.stderr.slice(-500)}`)
  if (name !== 'list') return
  report.expect(end.stdout.includes(`[${2 * SIDE}/${2 * SIDE}]`), `serf keys -list says ${end.stdout.slice(-500)}`)
}

/** A node is down while the key is changed. */
async function sleepThrough(cluster: KeyCluster, report: Report): Promise<void> {
  report.progress('a node sleeps through a rotation')
  const [first, , last] = cluster.nodes
  if (first === undefined || last === undefined) throw new Error('there are too few nodes')
  await last.close()
  await waitUntil('it is missed', () => first.member(last.name)?.status === 'failed', { limitMs: 60_000 })
  const phases: string[] = []
  for await (const { phase } of first.keys.rotate()) phases.push(phase)
  report.expect(phases.join() === 'installed,used,kept', `the rotation went ${phases.join()}`)
  await cluster.startNode(last.name)
  const tookMs = await waitUntil(
    'it is back, and the old key is gone',
    async () => {
      return first.keys.retiring === undefined && (await cluster.isWhole())
    },
    { limitMs: 90_000, seen: () => first.keys.retiring },
  )
  report.figure('back after a rotation, with hearsay', tookMs, 'ms')
}

/** The same among Serf agents: who comes back cannot read anybody, nor be read. */
async function sleepThroughSerfs(program: string, report: Report): Promise<void> {
  report.progress('a Serf agent sleeps through a rotation')
  const cluster = await KeyCluster.start(program, SIDE, 0)
  try {
    const [first, , last] = cluster.serfs
    if (first === undefined || last === undefined) throw new Error('there are too few agents')
    await last.kill()
    await waitUntil('it is missed', async () => (await first.statuses())[last.name] === 'failed', { limitMs: 60_000 })
    const key = newKey()
    for (const flag of [`-install=${key}`, `-use=${key}`, `-remove=${cluster.key}`]) {
      const { code, stdout } = await cluster.serfKeys(0, flag)
      report.expect(code === 0, `serf keys among its own: ${stdout.slice(-500)}`)
    }
    await last.start()
    const answer = await last.ipc.join(first.address).then(
      () => 'joins',
      (error: unknown) => String(error),
    )
    report.figure('back after a rotation, with Serf alone', answer === 'joins' ? 'yes' : 'cannot join')
    report.expect(answer !== 'joins', 'a Serf agent with the old key joined: the comparison does not hold')
  } finally {
    await cluster.stop()
  }
}
