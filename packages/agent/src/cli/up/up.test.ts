import { describe, expect, it } from 'vitest'
import type { Member } from '../../../../hearsay/src/node/api.ts'
import { type ViewModel, renderView } from './live-view.ts'
import type { LocalAgent } from './local-agent.ts'
import { allSeeAllAlive, memberState, agentsSeeingFailure } from './member-state.ts'
import { RecentEvents } from './recent-events.ts'
import { describeLine, type MemberLine, type UpEvent, type UpLine } from './up-line.ts'

/** Creates a fake agent with the given view of the members. */
function agent(name: string, sees: Readonly<Record<string, string>>, state = 'running'): LocalAgent {
  const members = Object.entries(sees).map(([member, status]) => ({ name: member, status }) as Member)
  return { name, state, members } as unknown as LocalAgent
}

function line(event: UpEvent, at = 0): UpLine {
  return { schema: 1, at, ...event }
}

describe('memberState', () => {
  it('is the majority view of the other agents, ignoring the member’s own', () => {
    const agents = [
      agent('a', { a: 'alive', b: 'alive' }),
      agent('b', { b: 'alive' }),
      agent('c', { b: 'failed' }),
      agent('d', { b: 'failed' }),
    ]
    expect(memberState('b', agents)).toEqual({ status: 'failed', agree: 2, asked: 3 })
    expect(agentsSeeingFailure('b', agents).map(({ name }) => name)).toEqual(['c', 'd'])
  })

  it('is the worse status in a tie, and unknown if no other agent is running', () => {
    const agents = [agent('a', { c: 'alive' }), agent('b', { c: 'suspect' }), agent('c', {}, 'down')]
    expect(memberState('c', agents)).toEqual({ status: 'suspect', agree: 1, asked: 2 })
    expect(memberState('a', [agent('a', {}), agent('b', { a: 'alive' }, 'paused')])).toEqual({
      status: 'unknown',
      agree: 0,
      asked: 0,
    })
  })

  it('is converged only when all agents run and see each other as alive', () => {
    const see = { a: 'alive', b: 'alive' }
    expect(allSeeAllAlive([agent('a', see), agent('b', see)])).toBe(true)
    expect(allSeeAllAlive([agent('a', see), agent('b', { a: 'alive' })])).toBe(false)
    expect(allSeeAllAlive([agent('a', see), agent('b', see, 'down')])).toBe(false)
  })
})

describe('RecentEvents', () => {
  it('merges identical reports from several agents into one line', () => {
    const recent = new RecentEvents()
    for (const by of ['n1', 'n2']) recent.add(line({ type: 'member-event', by, event: 'fail', member: 'n5' }, 1000))
    recent.add(line({ type: 'member-event', by: 'n1', event: 'join', member: 'n5' }, 2000))
    recent.add(line({ type: 'member-event', by: 'n1', event: 'fail', member: 'n5' }, 3000))
    expect(recent.lines.map(({ text }) => text)).toEqual([
      'fail n5, reported by n1, n2',
      'join n5, reported by n1',
      'fail n5, reported by n1',
    ])
  })

  it('keeps the arrival times of the last event only', () => {
    const recent = new RecentEvents()
    recent.add(line({ type: 'event-sent', id: 'up-1', by: 'n1' }))
    recent.add(line({ type: 'event-arrived', id: 'up-1', by: 'n2', afterMs: 4 }))
    recent.add(line({ type: 'event-sent', id: 'up-2', by: 'n3' }))
    recent.add(line({ type: 'event-arrived', id: 'up-2', by: 'n1', afterMs: 7 }))
    expect(recent.lastEvent).toEqual({ id: 'up-2', by: 'n3', arrivals: new Map([['n1', 7]]) })
  })
})

const MEMBER: MemberLine = {
  name: 'n1',
  address: '127.0.0.1:7001',
  http: '127.0.0.1:8001',
  pid: 12,
  process: 'running',
  status: 'alive',
  agree: 4,
  asked: 4,
  incarnation: 3,
  health: 0,
  tags: { zone: 'a' },
  packetsSentPerSecond: 2.04,
  packetsReceivedPerSecond: 1,
}

function screen(model: Partial<ViewModel> = {}): string[] {
  const view = renderView({
    members: [MEMBER, { ...MEMBER, name: 'n2', process: 'down', status: 'failed', incarnation: null, health: null }],
    selected: 1,
    recent: new RecentEvents(),
    elapsedMs: 65_000,
    height: 24,
    width: 120,
    ...model,
  })
  return view.replaceAll(new RegExp(`${String.fromCharCode(27)}\\[[0-9;]*m`, 'g'), '').split('\n')
}

describe('the live view', () => {
  it('shows every member with its majority status, process, incarnation, health, rates and tags', () => {
    const text = screen().join('\n')
    expect(text).toMatch(/1 of 2 agents running on this machine {2}01:05/)
    expect(text).toMatch(/^ +n1 +alive 4\/4 +running +3 +0 +2\.0 +1\.0 +zone=a +127\.0\.0\.1:7001$/m)
    expect(text).toMatch(/^▸ +n2 +failed 4\/4 +down +– +– /m)
  })

  it('shows the healthy instances of each service, and how to query them', () => {
    const by = { name: 'n1', http: '127.0.0.1:8001', dns: '127.0.0.1:5301' }
    const services = { by, services: [{ name: 'web', passing: ['n1', 'n3'], critical: ['n2'] }] }
    const text = screen({ services }).join('\n')
    expect(text).toMatch(/^ +web +2 +n1 n3 +critical: n2$/m)
    expect(text).toContain('dig @127.0.0.1 -p 5301 +short web.service.consul SRV')
  })

  it('shows when the last event reached each agent', () => {
    const recent = new RecentEvents()
    recent.add(line({ type: 'event-sent', id: 'up-1', by: 'n1' }))
    recent.add(line({ type: 'event-arrived', id: 'up-1', by: 'n2', afterMs: 4 }))
    expect(screen({ recent }).join('\n')).toContain('up-1 from n1: n2 4 ms')
  })

  // regression: demo-view-does-not-fit-an-80x24-terminal
  it.each([5, 9, 50])('shows its title and its keys in a terminal of 80 by 24, with %i members', (count) => {
    const recent = new RecentEvents()
    for (let i = 0; i < 10; i++) recent.add(line({ type: 'problem', message: `p${i}` }))
    const by = { name: 'n1', http: '127.0.0.1:48001', dns: '127.0.0.1:45301' }
    const services = { by, services: ['web', 'api', 'cache'].map((name) => ({ name, passing: ['n1'], critical: [] })) }
    const members = Array.from({ length: count }, () => MEMBER)
    const dashboard = `http://127.0.0.1:48000/ui/#token=${'x'.repeat(22)}`
    const lines = screen({ members, services, dashboard, recent, height: 24, width: 80 })
    expect(lines.length).toBeLessThan(24) // the cursor needs the last row
    expect(lines.join('\n')).toMatch(/^hearsay up[^]*zone=a$[^]*q quit$/m)
    if (count === 5) expect(lines.join('\n')).toMatch(/pretty'$[^]*p7$[^]*p9$/m)
  })

  it('fits the terminal, and escapes control characters', () => {
    const recent = new RecentEvents()
    for (let i = 0; i < 100; i++) recent.add(line({ type: 'problem', message: `p${i} \u001b[2J ${'x'.repeat(200)}` }))
    const lines = screen({ recent, height: 20, width: 60 })
    expect(lines.length).toBeLessThanOrEqual(20)
    expect(Math.max(...lines.map((text) => text.length))).toBeLessThanOrEqual(60)
    expect(lines.join('\n')).toContain('p99 \\u001b[2J')
  })
})

describe('describeLine', () => {
  it('formats lines as text', () => {
    const events: UpEvent[] = [
      { type: 'agent-killed', name: 'n5' },
      { type: 'failed-everywhere', name: 'n5', by: ['n1', 'n2'], afterMs: 5616 },
      { type: 'all-alive', members: 5, afterMs: 1244 },
      { type: 'ended', afterMs: 20_017 },
    ]
    expect(events.map((event) => describeLine(line(event)))).toEqual([
      'n5 is killed',
      'n5 is marked failed by all survivors (n1, n2) after 5.6 s',
      'all 5 agents see each other as alive after 1.2 s',
      'stopped all agents after 20.0 s',
    ])
  })
})
