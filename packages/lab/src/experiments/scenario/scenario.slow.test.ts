import { describe, expect, it } from 'vitest'
import { readScenario } from './read-scenario.ts'
import { forkScenario } from './fork-scenario.ts'
import { runScenario } from './run-scenario.ts'
import { ScenarioRun } from './scenario-run.ts'

const SCENARIO = `
seed: 3
nodes: 8
durationMs: 90000
swim: { probeIntervalMs: 500 }
network:
  latency: { kind: uniform, minMs: 0.5, maxMs: 2 }
  loss: 0.01
faults:
  - { kind: crash, at: 20000, nodes: [5], durationMs: 20000 }
  - { kind: partition, at: 50000, groups: [[0, 1, 2, 3], [4, 5, 6, 7]], durationMs: 3000 }
events:
  - { at: 10000, node: 2 }
`

const OPTIONS = { signal: new AbortController().signal, progress: (_done: number): void => {} }

function fault(text: string): string {
  try {
    readScenario(text, 's.yaml')
  } catch (error) {
    return (error as Error).message
  }
  return 'no fault'
}

describe('a scenario', () => {
  it('runs production nodes deterministically and records their events', async () => {
    const scenario = readScenario(SCENARIO, 's.yaml')
    const outcome = await runScenario(scenario, OPTIONS)
    expect(outcome.events).toEqual([
      { firedAt: 10_000, sender: 'n2', reached: 8, afterMs: expect.any(Number) as number },
    ])
    // A node holds its events until it is ready, so this also shows that the cluster had started by then.
    expect(outcome.events[0]?.afterMs).toBeLessThan(2000)
    const deaths = outcome.memberEvents.filter(
      ({ at, type, member }) => type === 'dead' && member === 'n5' && at < 50_000,
    )
    expect(deaths.length).toBe(7)
    const deadCount = outcome.memberEvents.filter(({ type }) => type === 'dead').length
    expect(outcome.eventCounts).toMatchObject({ dead: deadCount, joined: expect.any(Number) as number })
    expect([outcome.up, outcome.disagreements]).toEqual([8, []])
    const again = await runScenario(scenario, OPTIONS)
    expect(again.sim.traceHash).toBe(outcome.sim.traceHash)
    const other = await runScenario({ ...scenario, seed: 4 }, OPTIONS)
    expect(other.sim.traceHash).not.toBe(outcome.sim.traceHash)
  })

  it('suspects a partitioned node sooner with heartbeats, and recovers', async () => {
    const cut = (accrual: string): string => `
nodes: 8
durationMs: 60000
swim: { probeIntervalMs: 5000 }
${accrual}
faults: [{ kind: partition, at: 20000, groups: [[0], [1, 2, 3, 4, 5, 6, 7]], durationMs: 6000 }]
`
    const suspicionsBy = async (accrual: string): Promise<number> => {
      const outcome = await runScenario(readScenario(cut(accrual), 's.yaml'), OPTIONS)
      expect([outcome.eventCounts.dead, outcome.disagreements]).toEqual([undefined, []])
      return outcome.memberEvents.filter(
        ({ at, type, member }) => type === 'suspected' && member === 'n0' && at < 22_500,
      ).length
    }
    // Without heartbeats, it depends on whether a probe of the node happens to be due.
    const seeds = ['seed: 1', 'seed: 2', 'seed: 3']
    expect(await Promise.all(seeds.map((seed) => suspicionsBy(`${seed}\naccrual: {}`)))).toEqual([7, 7, 7])
    expect(await Promise.all(seeds.map(suspicionsBy))).toContain(0)
  })

  it('records a limited number of member events, but counts all of them', async () => {
    const scenario = readScenario('{ nodes: 8, durationMs: 10000 }', 's.yaml')
    const { memberEvents, eventCounts } = await runScenario(scenario, { ...OPTIONS, maxMemberEvents: 10 })
    expect(memberEvents.length).toBe(10)
    expect(eventCounts.joined).toBeGreaterThanOrEqual(8 * 7)
  })

  it('has defaults for omitted fields', () => {
    expect(readScenario('{}', 's.yaml')).toMatchObject({ seed: 1, nodes: 10, durationMs: 60_000, faults: [] })
  })

  it('is rejected with the line, field and allowed values if it is invalid', () => {
    expect(fault('nodes: 4\nnetwork:\n  loss: -0.1')).toMatch(/^s\.yaml:3: network\.loss/)
    expect(fault('nodes: 4\nnode: 3')).toMatch(/^s\.yaml:2: node: unknown field; did you mean nodes\?/)
    expect(fault('network: { lost: 1 }')).toMatch(/network\.lost: unknown field; did you mean loss\?/)
    expect(fault('nodes: 4\nfaults:\n  - { kind: crash, at: 1, nodes: [4] }')).toMatch(
      /^s\.yaml:3: faults\[0\]\.nodes: there is no node 4; the nodes are 0 to 3/,
    )
    expect(fault('faults: [{ kind: crush, at: 1, nodes: [1] }]')).toMatch(/faults\[0\]/)
    expect(fault('nodes: 1000000')).toMatch(/^s\.yaml:1: nodes: 1000000 is not an integer from 2 to 5000/)
    expect(fault('swim:\n  probeTimeout: 1')).toMatch(/^s\.yaml:\d: .*did you mean "probeTimeoutMs"/)
    expect(fault('nodes: 4\naccrual:\n  threshold: -1')).toMatch(/^s\.yaml:3: accrual\.threshold is -1/)
    expect(fault('events: [{ at: 1, node: 99 }]')).toMatch(/events\[0\]\.node: 99 is not an integer from 0 to 9/)
    expect(fault('durationMs: 5000\nevents:\n  - { at: 5000, node: 1 }\n  - { at: 5001, node: 1 }')).toMatch(
      /^s\.yaml:4: events\[1\]\.at: 5001 is not an integer from 0 to 5000/,
    )
    expect(fault('events:\n  - { at: 1, nod: 2 }')).toMatch(
      /^s\.yaml:2: events\[0\]\.nod: unknown .*did you mean node\?/,
    )
    expect(fault('a: [')).toMatch(/^s\.yaml:1: /)
    expect(fault('nodes: *n')).toMatch(/^s\.yaml: Unresolved alias/)
  })

  it('stops when its signal aborts', async () => {
    const abort = new AbortController()
    const running = runScenario(readScenario(SCENARIO, 's.yaml'), {
      signal: abort.signal,
      progress: () => abort.abort(new Error('enough')),
    })
    await expect(running).rejects.toThrow('enough')
  })

  it('stops between progress reports too, and so does a fork', async () => {
    const scenario = readScenario('{ nodes: 20, durationMs: 80000000 }', 's.yaml')
    const eventCounts: number[] = []
    const interrupted = (run: (options: typeof OPTIONS) => Promise<unknown>): Promise<unknown> => {
      const abort = new AbortController()
      setImmediate(() => abort.abort(new Error('enough')))
      return run({ signal: abort.signal, progress: (done: number) => eventCounts.push(done) })
    }
    const short = { ...scenario, durationMs: 300_000 }
    const fork = { forks: 1, seed: 1, moment: { atMs: 1 } }
    await expect(interrupted((options) => runScenario(scenario, options))).rejects.toThrow('enough')
    await expect(interrupted((options) => forkScenario(short, { ...options, ...fork }))).rejects.toThrow('enough')
    await expect(
      interrupted((options) => forkScenario(short, { ...options, ...fork, moment: { atMs: 300_000 } })),
    ).rejects.toThrow('enough')
    expect(eventCounts).toEqual([])
  })

  it('runs identically in steps and in one piece, including the events of the last instant', async () => {
    const events = Array.from({ length: 20_100 }, () => ({ at: 6000, node: 0 }))
    const scenario = { ...readScenario('{ nodes: 3, durationMs: 6000 }', 's.yaml'), events }
    const pieces = await runScenario(scenario, OPTIONS)
    const whole = await (await ScenarioRun.start(scenario, 'hash')).finish()
    expect(pieces.events.length).toBe(events.length)
    expect([pieces.sim.traceHash, pieces.sim.now]).toEqual([whole.sim.traceHash, 6000])
    const { events: all } = whole.sim.counters
    const upTo = await runScenario(scenario, { ...OPTIONS, until: { event: all } })
    expect([upTo.sim.counters.events, upTo.sim.traceHash]).toEqual([all, whole.sim.traceHash])
  })
})
