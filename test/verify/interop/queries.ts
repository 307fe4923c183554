import { ANSWER_MS, QueryCluster } from '../../interop/query-cluster.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { runProgram } from '../../support/run-program.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, CheckSize, Report } from '../check.ts'

/** Attempts per query. Serf spreads queries by gossip alone, which occasionally misses one of six members. */
const TRIES = 3
const RELAYS: Readonly<Record<CheckSize, readonly number[]>> = { small: [2], full: [0, 2] }

/** The responses to the `who` query, by member name. */
type QueryResults = ReadonlyMap<string, string>

/** Queries between Serf agents and hearsay nodes. */
export const check: Check = {
  name: 'queries',
  title: 'three Serf agents and three hearsay nodes all respond to each other’s queries, directly and through relays',
  smallTimeoutMs: 150_000,
  async run(size, report, signal) {
    const program = findPeer('serf')
    if (program === undefined) return report.skip(missingPeer('serf'))
    report.progress('start')
    const cluster = await QueryCluster.start(program)
    try {
      for (const relay of RELAYS[size]) await queryAllMembers(cluster, relay, size, report, signal)
      await queryByTag(cluster, report)
      if (size === 'small') return
      await checkReachability(program, cluster, report)
      await checkNameConflict(cluster, report)
    } finally {
      await cluster.stop()
    }
  },
}

async function queryAllMembers(
  cluster: QueryCluster,
  relay: number,
  size: CheckSize,
  report: Report,
  signal: AbortSignal,
): Promise<void> {
  const askers = [
    ...cluster.serfAgents.map(({ name }, i) => ({ name, ask: () => queryFromSerf(cluster, i, relay) })),
    ...cluster.nodes.map(({ name }, i) => ({ name, ask: () => queryFromNode(cluster, i, relay) })),
  ]
  for (const { name, ask } of size === 'full'
    ? askers
    : [askers[0], askers[3]].filter((asker) => asker !== undefined)) {
    signal.throwIfAborted()
    report.progress(`query from ${name}, relay factor ${relay}`)
    await expectAll(cluster.names, name, relay, ask, report)
  }
}

async function expectAll(
  names: readonly string[],
  asker: string,
  relay: number,
  ask: () => Promise<QueryResults>,
  report: Report,
): Promise<void> {
  let answers: QueryResults = new Map()
  let tries = 0
  while (tries < TRIES && answers.size < names.length) {
    answers = await ask()
    tries++
  }
  const right = names.filter((name) => answers.get(name) === name)
  report.figure(
    `${asker}, relay factor ${relay}`,
    `${right.length} of ${names.length}`,
    tries === 1 ? '' : `in try ${tries}`,
  )
  const missing = names.filter((name) => !right.includes(name))
  report.expect(missing.length === 0, `${asker}, relay factor ${relay}: no correct response from ${missing.join(', ')}`)
}

async function queryFromSerf(cluster: QueryCluster, i: number, relay: number, tags = {}): Promise<QueryResults> {
  const { responses } = (await cluster.serfAgents[i]?.ipc.query('who', Uint8Array.of(1), ANSWER_MS, relay, tags)) ?? {}
  return responses ?? new Map()
}

async function queryFromNode(cluster: QueryCluster, i: number, relay: number, tags = {}): Promise<QueryResults> {
  const answers = new Map<string, string>()
  for await (const { type, from, payload } of cluster.nodes[i]?.query('who', '', {
    relay,
    tags,
    timeoutMs: ANSWER_MS,
  }) ?? []) {
    if (type === 'response') answers.set(from, Buffer.from(payload).toString())
  }
  return answers
}

/** Each side queries only the other side, using a tag filter. */
async function queryByTag(cluster: QueryCluster, report: Report): Promise<void> {
  report.progress('by tag')
  const ofSerf = await queryFromSerf(cluster, 0, 0, { kind: '^hear' })
  const ofNode = await queryFromNode(cluster, 0, 0, { kind: '(?i)SERF$' })
  const unexpected = [
    ...[...ofSerf.keys()].filter((name) => !name.startsWith('hearsay')),
    ...[...ofNode.keys()].filter((name) => !name.startsWith('serf')),
  ]
  report.expect(unexpected.length === 0, `${unexpected.join(', ')} responded despite the tag filter`)
  report.expect(ofSerf.size > 0 && ofNode.size === 3, `by tag ${ofSerf.size} nodes and ${ofNode.size} agents answered`)
}

/** Runs `serf reachability`. */
async function checkReachability(program: string, cluster: QueryCluster, report: Report): Promise<void> {
  report.progress('serf reachability')
  const rpc = `-rpc-addr=127.0.0.1:${cluster.serfAgents[0]?.options.rpcPort}`
  const { code, stdout } = await runProgram(program, ['reachability', rpc])
  report.figure('serf reachability', /(\d+) acks?|contacted all/i.exec(stdout)?.[0] ?? 'says nothing')
  report.expect(code === 0, `serf reachability exited with ${code}: ${stdout.slice(-500)}`)
}

/** Starts a Serf agent with a duplicate name. It must lose the name conflict vote, which includes hearsay's nodes. */
async function checkNameConflict(cluster: QueryCluster, report: Report): Promise<void> {
  report.progress('a name conflict')
  const duplicate = await cluster.startDuplicateName()
  try {
    const verdict = /minority in name conflict resolution, quit\w+ \[(\d+) \/ (\d+)\]/
    await waitUntil('the duplicate shuts down', () => verdict.test(duplicate.process.output), {
      timeoutMs: 60_000,
      seen: () => duplicate.process.output.slice(-1000),
    })
    const [, own = '', answers = ''] = verdict.exec(duplicate.process.output) ?? []
    report.figure('votes for the duplicate', `${own} of ${answers}`)
    report.expect(Number(answers) > 3, `only ${answers} members voted in the name conflict`)
  } finally {
    await duplicate.kill()
  }
}
