import type { Member, MemberStatus } from 'hearsay'
import type { HistoryEntry } from 'hearsay/unstable/admin'
import type { VirtualNodeOptions } from 'hearsay/testing'
import { describe, expect, it, onTestFinished } from 'vitest'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../test/support/data-node.ts'
import { disableRefutation } from '../../../../test/support/no-refutation.ts'
import { compareViews, type ViewComparison, fetchView } from './compare-views.ts'
import { diagnose } from './doctor.ts'
import { explain } from './explain.ts'
import { gatherFindings } from './findings.ts'
import { explainMember, type MemberExplanation } from './why.ts'

type Nodes = [DataNode, DataNode, DataNode, ...DataNode[]]

async function createCluster(net: DataNetwork, size: number, options: VirtualNodeOptions = {}): Promise<Nodes> {
  const nodes: DataNode[] = []
  for (let i = 0; i < size; i++) {
    nodes.push(await net.createNode({ name: `n${i}`, ...(i === 0 ? {} : { join: 'n0' }), ...options }))
  }
  await net.until(() => nodes.every((node) => node.members().length === size))
  await net.advance(5000)
  return nodes as Nodes
}

async function why(net: DataNetwork, node: DataNode, name: string, all = false): Promise<MemberExplanation> {
  const response = await net.settle(explainMember(node, name, all))
  if (response === undefined) throw new Error(`${name} is unknown`)
  return response
}

function statusOf(node: DataNode, name: string): string | undefined {
  return node.member(name)?.status
}

describe('explainMember', () => {
  it('reports the failed probes, the suspicion, and the member that declared the failure', async () => {
    const net = dataNetwork()
    const [a, b, c, d] = (await createCluster(net, 4)) as [DataNode, DataNode, DataNode, DataNode]
    expect(await why(net, a, 'n2')).toMatchObject({
      conclusion: 'n2 is alive, and has had no recent problems.',
      lastAck: { rttMs: expect.any(Number) },
      opinions: null,
    })
    await net.settle(c.close())
    await net.until(() => [a, b, d].every((node) => statusOf(node, 'n2') === 'failed'))
    const { conclusion, entries, opinions } = await why(net, a, 'n2', true)
    expect(conclusion).toMatch(/^n2 was marked failed \d+ s ago: /)
    const types = entries.map(({ type }) => type)
    expect(types[0]).toBe('join')
    expect(types.indexOf('suspect')).toBeGreaterThan(0)
    expect(types.at(-1)).toBe('fail')
    const verdict = entries.at(-1)
    expect(['n0', 'n1', 'n3']).toContain(verdict?.type === 'fail' ? verdict.by : '')
    const probed = [a, b, d].flatMap((node) =>
      node.diagnosis.history('n2').entries.filter(({ type }) => type === 'probe'),
    )
    expect(probed.length).toBeGreaterThan(0)
    expect(opinions?.map(({ from, status }) => [from, status])).toEqual([
      ['n0', 'failed'],
      ['n1', 'failed'],
      ['n3', 'failed'],
    ])
  })

  it('distinguishes a partition from a pause, and identifies the isolated side', async () => {
    const net = dataNetwork()
    const [a, b, c] = await createCluster(net, 3)
    const heal = net.partition([c], [a, b])
    await net.until(
      () => statusOf(a, 'n2') === 'failed' && statusOf(c, 'n0') === 'failed' && statusOf(c, 'n1') === 'failed',
    )
    expect((await why(net, a, 'n2')).conclusion).toContain(
      'its host is down or paused, or the network to it is partitioned',
    )
    expect((await why(net, c, 'n0')).conclusion).toContain('this node is the one that is isolated')
    heal()
    await net.until(() => [a, b, c].every((node) => node.members().every(({ status }) => status === 'alive')), 300_000)
    expect((await why(net, a, 'n2')).conclusion).toMatch(
      /^n2 has been alive again.*so the network was probably partitioned\.$/,
    )

    net.pause(b)
    await net.until(() => statusOf(a, 'n1') === 'failed')
    net.resume(b)
    await net.until(() => statusOf(a, 'n1') === 'alive', 300_000)
    expect((await why(net, a, 'n1')).conclusion).toContain('it was paused, or only its responses were lost')
  })

  // regression: why-blames-the-network
  it.each([1, 2, 3])('does not blame a shared network for a killed and a paused process, seed %i', async (seed) => {
    const net = dataNetwork({ seed })
    const [a, , killed, paused] = await createCluster(net, 4)
    await net.settle(killed.close())
    await net.until(() => statusOf(a, 'n2') === 'failed')
    net.pause(paused as DataNode)
    await net.until(() => statusOf(a, 'n3') === 'failed')
    await net.advance(2000)
    expect(await why(net, a, 'n2')).toMatchObject({
      conclusion: expect.stringMatching(/has probably exited\.$/),
      isGuess: true,
    })
    expect(await why(net, a, 'n3')).toMatchObject({
      conclusion: expect.stringMatching(/probably its process is frozen, .* is partitioned\.$/),
      isGuess: true,
    })
    expect((await why(net, a, 'n1')).isGuess).toBe(false)
  })

  it('uses what other members have seen', async () => {
    const net = dataNetwork()
    const [a] = await createCluster(net, 3)
    const failure = { at: 1, type: 'fail', by: 'n1', incarnation: 1 } as const
    const refusal = { at: 0, type: 'suspect', by: 'n1', refused: true } as const
    const conclude = (ours: MemberStatus, status: MemberStatus, entries: readonly HistoryEntry[] = []): string =>
      explain({
        name: 'n2',
        member: { ...(a.member('n2') as Member), status: ours },
        entries: [],
        now: 2,
        others: 1,
        upMs: undefined,
        suspectedUs: undefined,
        alsoFailed: [],
        witnesses: [{ from: 'n1', status, incarnation: 1, entries }],
      }).conclusion
    expect(conclude('failed', 'alive')).toContain('but is alive for n1')
    expect(conclude('alive', 'failed')).toContain('but suspect or failed for n1')
    expect(conclude('failed', 'failed', [refusal, failure])).toContain('has probably exited')
    const restarted = [refusal, failure, { at: 1, type: 'join', incarnation: 2 } as const, failure]
    expect(conclude('failed', 'failed', restarted)).not.toContain('exited')
  })

  it('records phi values when the accrual detector is enabled', async () => {
    const net = dataNetwork()
    const [a, b] = await createCluster(net, 3, { accrual: {} })
    expect(a.diagnosis.history('n1').phi?.values.length).toBeGreaterThan(1)
    net.pause(b)
    await net.until(() => statusOf(a, 'n1') === 'failed')
    const { phi, entries } = a.diagnosis.history('n1')
    expect(Math.max(...(phi?.values ?? []))).toBeGreaterThan(1)
    expect(entries.map(({ type }) => type)).toContain('silence')
  })

  it('returns undefined for a non-member', async () => {
    const net = dataNetwork()
    const [a] = await createCluster(net, 3)
    expect(await explainMember(a, 'unknown', false)).toBeUndefined()
  })
})

describe('compareViews', () => {
  const compared = (net: DataNetwork, node: DataNode): Promise<ViewComparison> => net.settle(compareViews(node))

  it('finds no differences in a stable cluster, and fetches views that span several pages', async () => {
    const net = dataNetwork()
    const nodes = await createCluster(net, 40)
    const { survey, disagreements } = await compared(net, nodes[7] as DataNode)
    expect([survey.members.length, survey.silent, disagreements]).toEqual([40, [], []])
    const view = await net.settle(fetchView(nodes[0], 'n31'))
    expect([...(view?.keys() ?? [])].toSorted()).toEqual(nodes.map(({ name }) => name).toSorted())
  })

  it('reports who disagrees about a member that does not refute a suspicion', async () => {
    const net = dataNetwork()
    const [a, ...others] = await createCluster(net, 3)
    onTestFinished(disableRefutation())
    const stubborn = await net.createNode({ name: 'stubborn', join: 'n0' })
    await net.until(() => [a, ...others].every((node) => statusOf(node, 'stubborn') === 'alive'))
    net.pause(stubborn)
    await net.until(() => [a, ...others].every((node) => statusOf(node, 'stubborn') === 'suspect'))
    net.resume(stubborn)
    const { disagreements } = await compared(net, a)
    const variants = [
      { status: 'suspect', incarnation: 1, by: ['n0', 'n1', 'n2'] },
      { status: 'alive', incarnation: 1, by: ['stubborn'] },
    ]
    expect(disagreements).toEqual([{ member: 'stubborn', variants }])
  })
})

describe('the doctor', () => {
  it('suspects the key if a member is missing and packets cannot be decrypted, and so does "why"', async () => {
    const net = dataNetwork()
    const [a, b] = await createCluster(net, 3)
    const stats = a.stats.bind(a)
    Object.assign(a, { stats: () => ({ ...stats(), dropped: { ERR_WRONG_KEY: 7 } }) })
    const keys = async (): Promise<unknown> =>
      diagnose(await net.settle(gatherFindings(a))).find(({ check }) => check === 'keys')?.message
    expect(await keys()).not.toContain('decrypted')
    net.pause(b)
    await net.until(() => statusOf(a, 'n1') === 'failed')
    await net.advance(5000)
    expect(await keys()).toContain('decrypted 7 packets')
    expect((await why(net, a, 'n1')).conclusion).toMatch(/probably has another key/)
  })

  it('passes a healthy cluster, and suggests the next step for a failed member', async () => {
    const net = dataNetwork()
    const [a, b] = await createCluster(net, 3, { partition: { expected: 3 }, key: new Uint8Array(32).fill(1) })
    const problems = async (): Promise<string[]> =>
      diagnose(await net.settle(gatherFindings(a)))
        .filter(({ verdict }) => verdict === 'warning' || verdict === 'failed')
        .map(({ check }) => check)
    await net.until(() => a.partition?.view.quorumStatus === 'majority')
    expect(await problems()).toEqual([])
    await net.settle(b.close())
    await net.until(() => a.partition?.view.missing.length === 1)
    const found = await problems()
    expect(found).toContain('members')
    expect(found).toContain('partition')
    expect(diagnose(await net.settle(gatherFindings(a)))[0]).toMatchObject({ advice: 'hearsay why n1' })
  })
})
