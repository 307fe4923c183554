import { describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../../packages/hearsay/src/index.ts'
import { type VirtualNodeOptions, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { admissionAttacker } from './admission.ts'

/** Starts an attacker, and honest members that join it. They have hardly probed each other when this returns. */
async function cluster(size: number, options: VirtualNodeOptions = {}, seed = 1) {
  const net = virtualNetwork({ seed })
  const attacker = await net.createNode({ ...options, name: 'liar', plugins: [admissionAttacker()] })
  const nodes: HearsayNode[] = []
  for (const name of 'abcdefghijkl'.slice(0, size)) nodes.push(await net.createNode({ ...options, name, join: 'liar' }))
  await net.until(() => net.nodes.every((node) => node.members().length === size + 1))
  const warnings: string[] = []
  const failed: string[] = []
  for (const node of nodes) {
    node.on('warning', ({ code }) => warnings.push(code))
    node.on('fail', ({ name }) => name.startsWith('ghost') || failed.push(name))
  }
  const [a, b] = nodes as [HearsayNode, HearsayNode]
  return { net, attacker, attacks: attacker.admissionAttacks, nodes, a, b, warnings, failed }
}

const liveGhosts = (node: HearsayNode): number =>
  node.members().filter(({ name, status }) => name.startsWith('ghost') && ['alive', 'suspect'].includes(status)).length

describe.each([true, false])('with admission: %s', (admission) => {
  const outcome = admission ? 'fails' : 'succeeds'

  // regression: invented-members
  it.each(['silent', 'answering'] as const)(`hiding a crash behind %s members ${outcome}`, async (kind) => {
    const { net, attacker, attacks, a, b, warnings } = await cluster(2, { admission })
    net.cutPower(b)
    attacks.invent('a', 300, kind)
    if (kind === 'silent') net.crash(attacker)
    await net.advance(100)
    expect(liveGhosts(a)).toBe(300)
    await net.advance(15_000)
    expect(a.member('b')?.status).toBe(admission ? 'failed' : 'alive')
    expect(warnings.includes('ERR_UNPROVEN_MEMBERS')).toBe(admission)
  })

  it(`drowning user events in invented members ${outcome}`, async () => {
    const { net, attacks, a, nodes } = await cluster(4, { admission })
    await net.advance(5000)
    attacks.invent('a', 300)
    await net.advance(5000)
    let received = 0
    for (const node of nodes) node.on('event', () => received++)
    for (let i = 0; i < 10; i++) a.sendEvent(`event ${i}`)
    await net.advance(2000)
    expect(received === 10 * nodes.length).toBe(admission)
  })

  it(`filling the table with members that leave at once ${outcome}`, async () => {
    const { net, attacks, a } = await cluster(1, { admission })
    for (let i = 0; i < 5; i++) {
      attacks.invent('a', 200, 'left')
      await net.advance(1000)
    }
    expect(a.stats().knownMembers).toBe(admission ? 2 : 1002)
  })

  it(`hiding a crash by guessing sequence numbers ${outcome}`, async () => {
    const { net, attacks, a, b } = await cluster(2, { admission })
    await net.advance(5000)
    net.cutPower(b)
    net.setInterval(() => attacks.guessAcks('a'), 100)
    await net.advance(5000)
    expect(a.stats().failedProbes > 0).toBe(admission)
  })

  it(`shortening a suspicion with invented confirmations ${outcome}`, async () => {
    const { net, attacks, a, b } = await cluster(3, { admission, swim: { pauseToleranceMs: 0 } }) // observers also stop it
    await net.advance(5000)
    net.pause(b)
    attacks.confirmSuspicion('a', 'b', ['ghost-1', 'ghost-2', 'ghost-3'])
    await net.advance(100)
    net.partition(
      [a],
      net.nodes.filter((node) => node !== a),
    )
    await net.advance(5000)
    expect(a.member('b')?.status).toBe(admission ? 'suspect' : 'failed')
  })

  // regression: name-vote
  it.each(['unknown', 'silent', 'answering'] as const)(`a name vote by %s members ${outcome}`, async (kind) => {
    const { net, attacks, a } = await cluster(3, { admission })
    const names = ['ghost-liar-0', 'ghost-liar-1', 'ghost-liar-2', 'ghost-liar-3', 'ghost-liar-4']
    attacks.stealName('a', names)
    await net.advance(119_000)
    if (kind !== 'unknown') attacks.invent('a', names.length, kind)
    await net.advance(20_000)
    expect(a.isClosed).toBe(!admission)
  })

  it(`vetoing a key change in an invented name ${outcome}`, async () => {
    const { net, attacks, a } = await cluster(2, { admission, key: new Uint8Array(32) })
    await net.advance(1000)
    attacks.vetoKeyQueries()
    const { errors } = await net.settle(a.keys.install(new Uint8Array(32).fill(1)))
    expect(Object.keys(errors)).toEqual(admission ? [] : ['ghost-veto'])
  })
})

describe('admission control', () => {
  it.each(['silent', 'answering'] as const)('removes %s members, and spares real ones', async (kind) => {
    const { net, attacks, a, nodes, failed } = await cluster(8, {}, 2)
    attacks.vouchForAll()
    attacks.invent('a', kind === 'silent' ? 100 : 20, kind)
    await net.advance(60_000)
    expect(Math.max(...nodes.map(liveGhosts))).toBeLessThanOrEqual(kind === 'silent' ? 0 : 4) // too few to fail an audit
    expect(failed.filter((name) => name !== 'liar')).toEqual([]) // an invented name may have proven its address first
    if (kind === 'answering') return // the attacker's own table still has the names, and its push-pulls repeat the attack
    await net.advance(40_000)
    const [ghost] = attacks.invent('a', 1)
    await net.advance(100)
    expect(a.member(ghost as string)?.status).toBe('alive')
  })

  it.each([false, true])(
    'admits a newcomer and detects its crash during a flood (UDP blocked: %s)',
    async (isBlocked) => {
      const { net, attacks, a, b, failed } = await cluster(2)
      await net.advance(3000)
      attacks.invent('a', 100)
      await net.advance(4000)
      net.setInterval(() => attacks.invent('a', 300), 1000)
      await net.advance(1000)
      const newcomer = await net.createNode({ name: 'newcomer', join: 'a' })
      if (isBlocked) net.drop('udp', net.nodes, [newcomer])
      await net.until(() => [a, b].every((node) => node.member('newcomer')?.status === 'alive'), isBlocked ? 5000 : 500)
      expect(liveGhosts(a)).toBeLessThanOrEqual(100)
      expect(liveGhosts(newcomer)).toBe(0)
      expect(a.stats().dropped['ERR_UNPROVEN_MEMBERS']).toBeGreaterThan(0)
      net.cutPower(newcomer)
      await net.until(() => failed.includes('newcomer'), 15_000, 100)
    },
  )

  it('spares unproven members that only TCP reaches', async () => {
    const { net, attacks, failed } = await cluster(4)
    net.drop('udp')
    attacks.invent('a', 70)
    await net.advance(45_000)
    expect(failed).toEqual([])
  })

  it('gives invented members no part in the quorum', async () => {
    const { net, attacks, a, nodes } = await cluster(3, { partition: { expected: 4 } })
    await net.until(() => a.partition?.view.quorumStatus === 'majority', 30_000, 100)
    attacks.invent('a', 20, 'answering')
    await net.advance(15_000)
    for (const node of nodes) expect(node.partition?.view).toMatchObject({ quorumStatus: 'majority', members: 4 })
  })

  it('adds at most 2,048 members before it has checked them', async () => {
    const { net, attacks, a } = await cluster(1)
    attacks.invent('a', 2500)
    await net.advance(10)
    expect(liveGhosts(a)).toBe(2048)
  })

  it('costs a node no pings and no delay when it joins an honest cluster', async () => {
    const join = async (admission: boolean) => {
      const net = virtualNetwork({ seed: 1 })
      const [seed] = await net.createCluster(66)
      const node = await net.createNode({ admission, join: seed?.name })
      await net.settle(node.ready())
      const members = node.members().length
      await net.advance(3000)
      return { members, pings: node.stats().messagesSent.datagram?.['swim_ping'] }
    }
    expect(await join(true)).toEqual({ members: 67, pings: (await join(false)).pings ?? 0 })
  })
})
