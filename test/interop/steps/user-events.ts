import { waitUntil } from '../../support/wait-until.ts'
import { GOSSIP_TIMEOUT_MS } from '../mixed-cluster.ts'
import type { InteropAgent } from '../interop-agent.ts'
import type { Stage, Step } from './step.ts'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'

/** An event that was fired. */
interface SentUserEvent {
  readonly name: string
  readonly payload: Uint8Array
  readonly by: InteropAgent
  readonly at: number
}

/** The size of name plus payload. The encoded message adds about 40 bytes, and Serf limits both to 512. */
const NEARLY_FULL = 470

const PAYLOADS: readonly { readonly kind: string; readonly payload: Uint8Array }[] = [
  { kind: 'empty', payload: new Uint8Array(0) },
  { kind: 'text', payload: new TextEncoder().encode('grüße an alle ✓') },
  { kind: 'binary', payload: Uint8Array.from({ length: 256 }, (_, i) => i) },
  { kind: 'large', payload: Uint8Array.from({ length: NEARLY_FULL - 'large-hearsay-1'.length }, (_, i) => i * 7) },
]

/** An event that takes longer than this arrived through push/pull rather than gossip. */
const LATE_MS = 3000

/** Fires various events from several members at once, and checks that all arrive everywhere unchanged. */
export class UserEvents implements Step {
  readonly name = 'user events'
  #fired: readonly SentUserEvent[] = []

  async run(stage: Stage): Promise<void> {
    const { agents, serfAgents, hearsayAgents } = stage.cluster
    const firing = stage.size === 'full' ? agents : ([serfAgents[0], hearsayAgents[0]] as InteropAgent[])
    this.#fired = (await Promise.all(firing.map(fireAll))).flat()
    const names = this.#fired.map(({ name }) => name)
    for (const { name, journal } of agents) {
      const missing = (): string[] => names.filter((event) => journal.deliveredAt(event) === undefined)
      const hasAll = (): boolean => missing().length === 0
      await waitUntil(`${name} has every event`, hasAll, { timeoutMs: GOSSIP_TIMEOUT_MS, seen: missing })
    }
    reportLatencies(stage, this.#fired)
  }

  /** Checks that each member received each event exactly once. Call it late to catch more duplicates. */
  expectOnce(stage: Stage): void {
    expectOnce(stage, this.#fired)
  }
}

async function fireAll(by: InteropAgent): Promise<SentUserEvent[]> {
  const fired: SentUserEvent[] = []
  for (const { kind, payload } of PAYLOADS) {
    const name = `${kind}-${by.name}`
    fired.push({ name, payload, by, at: performance.now() })
    await by.fire(name, payload)
  }
  return fired
}

function reportLatencies({ cluster, figure }: Stage, fired: readonly SentUserEvent[]): void {
  let late = 0
  for (const from of ['serf', 'hearsay'] as const) {
    for (const to of ['serf', 'hearsay'] as const) {
      const observers = cluster.agents.filter((agent) => agent.kind === to)
      const latencies = latenciesOf(
        fired.filter(({ by }) => by.kind === from),
        observers,
      )
      late += latencies.filter((ms) => ms > LATE_MS).length
      figure(`event ${from} to ${to}, median`, quantile(latencies, 0.5, 'upper'), 'ms')
      figure(`event ${from} to ${to}, worst`, latencies.at(-1) as number, 'ms')
    }
  }
  figure('deliveries that gossip missed', late)
}

/** Returns the latencies from firing to delivery at each observer except the sender, in ascending order. */
function latenciesOf(fired: readonly SentUserEvent[], observers: readonly InteropAgent[]): number[] {
  const latencies = fired.flatMap(({ name, at, by }) =>
    observers.filter((agent) => agent !== by).map(({ journal }) => (journal.deliveredAt(name) as number) - at),
  )
  return latencies.sort((a, b) => a - b)
}

function expectOnce(stage: Stage, fired: readonly SentUserEvent[]): void {
  let deliveries = 0
  for (const { name, payload } of fired) {
    const expected = Buffer.from(payload).toString('base64')
    for (const agent of stage.cluster.agents) {
      const had = agent.journal.payloads(name)
      deliveries += had.length
      stage.expect(had.length === 1, `${agent.name} had the event ${name} ${had.length} times`)
      stage.expect(had[0] === expected, `${agent.name} had the event ${name} with another payload: ${had[0]}`)
    }
  }
  stage.figure('events fired', fired.length)
  stage.figure('deliveries, each exactly once', deliveries)
}
