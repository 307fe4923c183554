import { shardedMap, store, witness } from 'hearsay/plugins'
import { MemoryRecord, virtualNetwork } from 'hearsay/testing'
import { describe, expect, it } from 'vitest'
import { type CheckResult, diagnose } from './doctor.ts'
import { gatherFindings } from './findings.ts'
import { isKnownToMembers } from './inventory.ts'
import { findDivision, type QuorumReport } from './quorum-survey.ts'

async function startPair(record?: MemoryRecord) {
  const net = virtualNetwork()
  const start = async (name: string) => {
    const node = await net.createNode({
      name,
      join: name === 'a' ? [] : 'a',
      dataDir: '/data',
      witness: record,
      plugins: [shardedMap()],
    })
    await net.settle(node.shardedMap('sessions').ready())
    await net.advance(5000)
    return node
  }
  const a = await start('a')
  const b = await start('b')
  const examine = async (name: string, join: string): Promise<CheckResult[]> => {
    const doctor = await net.createNode({ name, join, plugins: [store()] })
    await net.advance(1000)
    const checks = diagnose(await net.settle(gatherFindings(doctor)))
    await net.settle(doctor.leave())
    return checks.filter(
      ({ check, verdict }) => ['quorum', 'availability'].includes(check) || (check === 'traffic' && verdict !== 'ok'),
    )
  }
  return { net, a, b, start, examine }
}

/** Cuts the power of `c`, which has the only copies of some keys. */
async function startWithUnavailableKeys() {
  const pair = await startPair()
  const { net, a, b, start } = pair
  const c = await start('c')
  await net.settle(Promise.all([a, b, c].map((node) => node.shardedMap('single', { backups: 0 }).ready())))
  net.cutPower(c)
  await net.advance(60_000)
  return pair
}

describe.each(['hearsay-visitor-1', 'agent'])('the doctor on %s', (name) => {
  it('names the tie-breaker of two machines without an alarm, until a witness votes', async () => {
    const { net, examine } = await startPair()
    const message = /^2 voters: a \(.+\), b \(.+\); a breaks ties; the loss of a \(\S+\) would stop the maps/
    expect(await examine(name, 'b')).toMatchObject([
      {
        verdict: 'ok',
        message: expect.stringMatching(message),
        advice: expect.stringMatching(/HEARSAY_WITNESS.*hearsay witness/),
      },
    ])
    await net.createNode({ name: 'w', join: 'a', plugins: [witness()] })
    await net.advance(10_000)
    expect(await examine(name, 'b')).toMatchObject([
      { verdict: 'ok', message: expect.stringMatching(/the witness w .*; no single loss would/), advice: null },
    ])
  })

  it('fails for a member without a quorum', async () => {
    const { net, a, examine } = await startPair()
    net.pause(a)
    await net.advance(30_000)
    expect(await examine(name, 'b')).toMatchObject([
      {
        verdict: 'failed',
        message: expect.stringMatching(/^no quorum on b/),
        advice: expect.stringContaining('hearsay take-over'),
      },
      { verdict: 'warning', message: expect.stringContaining('missing: a') },
    ])
  })

  it('warns of a missing witness', async () => {
    const { net, examine } = await startPair()
    const third = await net.createNode({ name: 'w', join: 'a', plugins: [witness()] })
    await net.advance(10_000)
    await net.settle(third.leave())
    await net.advance(10_000)
    expect(await examine(name, 'b')).toMatchObject([
      { verdict: 'warning', message: expect.stringContaining('witness w is missing') },
      { verdict: 'ok', advice: null },
    ])
  })

  it('shows a record as a voter, with the latest contact of any member', async () => {
    const { net, examine } = await startPair(new MemoryRecord())
    await net.advance(60_000)
    const message = /^3 voters: .*the record memory.*; the record last answered (\d|10) s ago; no single loss would/
    expect(await examine(name, 'b')).toMatchObject([
      { verdict: 'ok', message: expect.stringMatching(message), advice: null },
    ])
  })

  it('explains the outage of a record, and does not ask for another witness', async () => {
    const record = new MemoryRecord()
    const { net, examine } = await startPair(record)
    record.failure = new Error('the password is wrong')
    await net.advance(150_000)
    expect(await examine(name, 'b')).toMatchObject([
      { verdict: 'warning', message: expect.stringContaining('the password is wrong') },
      { message: expect.stringMatching(/the record memory does not vote now, and last answered 2 min/), advice: null },
    ])
  })

  it('names the members that have the only copies of some keys', async () => {
    const { examine } = await startWithUnavailableKeys()
    expect(await examine(name, 'a')).toContainEqual(
      expect.objectContaining({ check: 'availability', message: expect.stringMatching(/^a: .*\bc\b/) }),
    )
  })
})

describe('a name that no member lists', () => {
  /** Restarts both servers, so that their member lists are empty, and adds an agent. */
  async function forgetMembers({ net, a, b }: Awaited<ReturnType<typeof startPair>>) {
    for (const node of [a, b]) net.crash(node)
    const options = { dataDir: '/data', plugins: [shardedMap()] } as const
    const servers = [await net.restart(a, { ...options, join: 'b' }), await net.restart(b, { ...options, join: 'a' })]
    for (const node of servers) {
      node.shardedMap('sessions')
      node.shardedMap('single', { backups: 0 })
    }
    await net.advance(60_000)
    const agent = await net.createNode({ name: 'agent', join: 'a' })
    await net.advance(1000)
    const names = [...servers, agent].flatMap((node) => node.members().map(({ name }) => name))
    expect(new Set(names)).toEqual(new Set(['a', 'b', 'agent']))
    return { agent, isKnown: (name: string) => net.settle(isKnownToMembers(agent, name)) }
  }

  it('is known while a map waits for its disk', async () => {
    const { isKnown } = await forgetMembers(await startWithUnavailableKeys())
    expect([await isKnown('c'), await isKnown('typo')]).toEqual([true, false])
  })

  it('is known while it is a missing witness, which a removal ends', async () => {
    const pair = await startPair()
    const { net, examine } = pair
    const third = await net.createNode({ name: 'w', join: 'a', plugins: [witness()] })
    await net.advance(10_000)
    await net.settle(third.leave())
    await net.advance(10_000)
    const { agent, isKnown } = await forgetMembers(pair)
    expect(await isKnown('w')).toBe(true)
    await net.settle(agent.remove('w', { prune: true }))
    await net.advance(10_000)
    expect(await examine('hearsay-visitor-1', 'b')).toMatchObject([{ verdict: 'ok' }])
  })
})

describe('findDivision', () => {
  /** Each voter is `NAME@HOST`, with a leading `-` if it is missing. A record has no host. */
  function report(member: string, hasQuorum: boolean, ...list: string[]): QuorumReport {
    const voters = list.map((text) => {
      const [name = '', host = ''] = text.replace('-', '').split('@')
      const isRecord = host === ''
      const role = { isRecord, isWitness: isRecord, breaksTies: false, isCritical: false }
      return { name, host, isLive: !text.startsWith('-'), ...role }
    })
    return { member, hasQuorum, mayTakeOver: true, voters }
  }

  it('finds a side that serves beside one that waits', () => {
    const reports = [report('a', true, 'a@1'), report('b', false, '-a@1', 'b@2')]
    expect(findDivision(reports)).toBe('a has a quorum, although b has none')
  })

  it('finds a missing machine that answers under the name of another worker', () => {
    const reports = [report('b', false, '-a1@1', 'b@2'), report('a2', false, 'a2@1', '-b@2')]
    expect(findDivision(reports)).toBe('a1 (1) still runs, although b cannot reach it')
  })

  it('accepts a record that only one worker reaches', () => {
    const reports = [report('b1', false, '-a@1', 'b1@2', '-db'), report('b2', false, '-a@1', 'b1@2', 'db')]
    expect(findDivision(reports)).toBeUndefined()
  })

  it('accepts the workers of one side, even if the missing voter shares their host', () => {
    expect(findDivision([report('b1', false, '-a@1', 'b2@1'), report('b2', false, '-a@1', 'b1@1')])).toBeUndefined()
  })
})
