import { describe, expect, it } from 'vitest'
import type { NodeOptions } from '../../../hearsay/src/node/api.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import { type VirtualNetwork, virtualNetwork } from '../../../hearsay/src/testing/index.ts'
import { compareViews, type ViewComparison, viewOf } from './compare-views.ts'
import { diagnose } from './doctor.ts'
import { gatherFindings } from './findings.ts'
import { whyMember, type Why } from './why.ts'

type Nodes = [HearsayNode, HearsayNode, HearsayNode, ...HearsayNode[]]

async function clusterOf(net: VirtualNetwork, size: number, options: NodeOptions = {}): Promise<Nodes> {
  const nodes: HearsayNode[] = []
  for (let i = 0; i < size; i++) {
    nodes.push(await net.createNode({ name: `n${i}`, ...(i === 0 ? {} : { join: 'n0' }), ...options }))
  }
  expect(await net.until(() => nodes.every((node) => node.members().length === size))).toBeDefined()
  await net.advance(5000)
  return nodes as Nodes
}

async function why(net: VirtualNetwork, node: HearsayNode, name: string, all = false): Promise<Why> {
  const answer = await net.settle(whyMember(node, name, all))
  if (answer === undefined) throw new Error(`nothing is known of ${name}`)
  return answer
}

function statusOf(node: HearsayNode, name: string): string | undefined {
  return node.member(name)?.status
}

describe('why a member stands as it does', () => {
  it('is told by who suspected it, which probes failed and whose verdict it was', async () => {
    const net = virtualNetwork()
    const [a, b, c, d] = (await clusterOf(net, 4)) as [HearsayNode, HearsayNode, HearsayNode, HearsayNode]
    expect(await why(net, a, 'n2')).toMatchObject({
      conclusion: 'n2 is alive, and nothing was wrong with it lately.',
      answered: { rttMs: expect.any(Number) },
      opinions: null,
    })
    await net.settle(c.close())
    await net.until(() => [a, b, d].every((node) => statusOf(node, 'n2') === 'failed'))
    const { conclusion, facts, opinions } = await why(net, a, 'n2', true)
    expect(conclusion).toMatch(/^n2 is held for dead, for \d+ s: /)
    const types = facts.map(({ type }) => type)
    expect(types[0]).toBe('join')
    expect(types.indexOf('suspect')).toBeGreaterThan(0)
    expect(types.at(-1)).toBe('fail')
    const verdict = facts.at(-1)
    expect(['n0', 'n1', 'n3']).toContain(verdict?.type === 'fail' ? verdict.by : '')
    const probed = [a, b, d].flatMap((node) =>
      node.diagnosis.history('n2').facts.filter(({ type }) => type === 'probe'),
    )
    expect(probed.length).toBeGreaterThan(0)
    expect(opinions?.map(({ from, status }) => [from, status])).toEqual([
      ['n0', 'failed'],
      ['n1', 'failed'],
      ['n3', 'failed'],
    ])
  })

  it('tells a member that was cut off from one that did not run, and says who is cut off', async () => {
    const net = virtualNetwork()
    const [a, b, c] = await clusterOf(net, 3)
    const heal = net.partition([c], [a, b])
    await net.until(
      () => statusOf(a, 'n2') === 'failed' && statusOf(c, 'n0') === 'failed' && statusOf(c, 'n1') === 'failed',
    )
    expect((await why(net, a, 'n2')).conclusion).toContain('its host is down or frozen, or the network to it is cut')
    expect((await why(net, c, 'n0')).conclusion).toContain('it is this node that is cut off')
    heal()
    await net.until(() => [a, b, c].every((node) => node.members().every(({ status }) => status === 'alive')), 300_000)
    expect((await why(net, a, 'n2')).conclusion).toMatch(/^n2 is alive again.*so the network between was cut\.$/)

    net.pause(b)
    await net.until(() => statusOf(a, 'n1') === 'failed')
    net.resume(b)
    await net.until(() => statusOf(a, 'n1') === 'alive', 300_000)
    expect((await why(net, a, 'n1')).conclusion).toContain('it did not run, or only its answers were lost')
  })

  it('shows how suspicious the silence of a member was, if heartbeats are heard', async () => {
    const net = virtualNetwork()
    const [a, b] = await clusterOf(net, 3, { accrual: {} })
    expect(a.diagnosis.history('n1').phi?.values.length).toBeGreaterThan(1)
    net.pause(b)
    await net.until(() => statusOf(a, 'n1') === 'failed')
    const { phi, facts } = a.diagnosis.history('n1')
    expect(Math.max(...(phi?.values ?? []))).toBeGreaterThan(1)
    expect(facts.map(({ type }) => type)).toContain('silence')
  })

  it('knows nothing of a stranger', async () => {
    const net = virtualNetwork()
    const [a] = await clusterOf(net, 3)
    expect(await whyMember(a, 'nobody', false)).toBeUndefined()
  })
})

describe('the views of all members', () => {
  const compared = (net: VirtualNetwork, node: HearsayNode): Promise<ViewComparison> => net.settle(compareViews(node))

  it('are the same in peace, and are told whole by anybody, however many pages that takes', async () => {
    const net = virtualNetwork()
    const nodes = await clusterOf(net, 40)
    const { survey, disagreements } = await compared(net, nodes[7] as HearsayNode)
    expect([survey.members.length, survey.silent, disagreements]).toEqual([40, [], []])
    const view = await net.settle(viewOf(nodes[0], 'n31'))
    expect([...(view?.keys() ?? [])].toSorted()).toEqual(nodes.map(({ name }) => name).toSorted())
  })

  it('differ where somebody is suspected who does not refute it, and say who believes what', async () => {
    const net = virtualNetwork()
    const [a, ...others] = await clusterOf(net, 3)
    const stubborn = await net.createNode({ name: 'stubborn', join: 'n0', swim: { refute: false } })
    await net.until(() => [a, ...others].every((node) => statusOf(node, 'stubborn') === 'alive'))
    net.pause(stubborn)
    await net.until(() => [a, ...others].every((node) => statusOf(node, 'stubborn') === 'suspect'))
    net.resume(stubborn)
    const { disagreements } = await compared(net, a)
    const beliefs = [
      { status: 'suspect', incarnation: 1, by: ['n0', 'n1', 'n2'] },
      { status: 'alive', incarnation: 1, by: ['stubborn'] },
    ]
    expect(disagreements).toEqual([{ member: 'stubborn', beliefs }])
  })
})

describe('the doctor', () => {
  it('finds a healthy cluster healthy, and says of a failed member what to ask next', async () => {
    const net = virtualNetwork()
    const [a, b] = await clusterOf(net, 3, { partition: { expected: 3 } })
    const ill = async (): Promise<string[]> =>
      diagnose(await net.settle(gatherFindings(a)))
        .filter(({ verdict }) => verdict === 'warning' || verdict === 'failed')
        .map(({ check }) => check)
    await net.until(() => a.partition?.view.standing === 'majority')
    expect(await ill()).toEqual([])
    await net.settle(b.close())
    await net.until(() => a.partition?.view.missing.length === 1)
    const found = await ill()
    expect(found).toContain('members')
    expect(found).toContain('partition')
    expect(diagnose(await net.settle(gatherFindings(a)))[0]).toMatchObject({ advice: 'hearsay why n1' })
  })
})
