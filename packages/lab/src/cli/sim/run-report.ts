import type { Output } from 'hearsay-agent/internal'
import type { Delays } from '../../experiments/scenario/delay-tracker.ts'
import type { Scenario } from '../../experiments/scenario/scenario.ts'
import type { ScenarioOutcome } from '../../experiments/scenario/scenario-run.ts'
import { printTimeline, timelineOf } from './timeline.ts'

/** Extra content of a run report. */
export interface ReportParts {
  readonly memberEvents?: boolean | undefined
  /** The wall-clock duration in seconds. */
  readonly seconds: number
  /** Rows to append to the table. */
  readonly rows?: readonly (readonly [string, string])[]
  /** Fields to add to the JSON output. */
  readonly fields?: Readonly<Record<string, unknown>>
}

/** Prints the outcome of a run as a table or as JSON. */
export function printRun(output: Output, scenario: Scenario, outcome: ScenarioOutcome, parts: ReportParts): void {
  if (output.mode === 'json') return output.json(runJson(scenario, outcome, parts))
  printTimeline(output, timelineOf(scenario, outcome))
  if (parts.memberEvents === true)
    output.rows(
      ['AT', 'OBSERVER', 'EVENT', 'MEMBER'],
      outcome.memberEvents.map((event) => [event.at.toFixed(1), event.observer, event.type, event.member]),
    )
  output.rows(['NAME', 'VALUE'], [...runRows(scenario, outcome, parts.seconds), ...(parts.rows ?? [])])
}

/** Returns one line for each topic or store that rejected an action. */
function describeRejections({ deliveries }: ScenarioOutcome): string[] {
  return deliveries.flatMap(({ kind, name, sent, rejected }) => {
    const counts = Object.entries(rejected)
    const total = counts.reduce((sum, [, count]) => sum + count, 0)
    const reasons = counts.map(([code, count]) => `${count} with ${code}`).join(', ')
    return total === 0 ? [] : [`${kind} ${name}: ${total} of ${sent + total} ${SENT[kind]} (${reasons})`]
  })
}

function runJson(scenario: Scenario, outcome: ScenarioOutcome, { memberEvents, fields }: ReportParts): object {
  const { sim, up, disagreements, events, detection, deliveries, violation } = outcome
  return {
    schema: 1,
    scenario,
    traceHash: sim.traceHash,
    atMs: sim.now,
    events,
    detection,
    deliveries,
    up,
    disagreements,
    counts: outcome.eventCounts,
    faultsStarted: outcome.faultsStarted,
    violation:
      violation === undefined
        ? null
        : { fingerprint: violation.fingerprint, detail: violation.detail, atMs: violation.at },
    ...(memberEvents === true ? { memberEvents: outcome.memberEvents } : {}),
    ...fields,
  }
}

function runRows(scenario: Scenario, outcome: ScenarioOutcome, seconds: number): string[][] {
  const { sim, events, disagreements, up } = outcome
  const { counters } = sim
  return [
    ['virtual time', `${(sim.now / 1000).toFixed(1)} s in ${seconds.toFixed(1)} s`],
    ['simulated events', String(counters.events)],
    ['nodes up at the end', `${up} of ${scenario.nodes}`],
    ...(scenario.faults.length > 0 ? [['faults started', String(outcome.faultsStarted)]] : []),
    ['datagrams sent, lost', `${counters.datagramsSent}, ${counters.datagramsLost}`],
    ['bytes sent', String(counters.bytes)],
    ...Object.entries(outcome.eventCounts).map(([type, times]) => [`member events: ${type}`, String(times)]),
    ...events.map(({ sender, reached, afterMs }) => [
      `user event from ${sender}`,
      `${reached} nodes after ${afterMs.toFixed(1)} ms`,
    ]),
    ...delayRows(outcome),
    ['agreement at the end', disagreements.length === 0 ? 'yes' : `no: ${disagreements.slice(0, 5).join('; ')}`],
    ['trace hash', sim.traceHash],
    ...violationRows(outcome, scenario.durationMs),
    ...describeRejections(outcome).map((text) => ['REJECTED ACTIONS', text]),
  ]
}

function delayRows({ detection, deliveries }: ScenarioOutcome): string[][] {
  const hasFailures = detection.count + detection.missed > 0
  return [
    ...(hasFailures ? [['failure detections', `${detection.count}, ${detection.missed} missed`]] : []),
    ...timeRows('detection time', detection),
    ...deliveries.flatMap(({ kind, name, sent, ...delays }) => [
      [`${kind} ${name}: deliveries`, `${delays.count}, ${delays.missed} missed, of ${sent} ${SENT[kind]}`],
      ...timeRows(`${kind} ${name}: delivery time`, delays),
    ]),
  ]
}

const SENT = { topic: 'messages', store: 'writes' } as const

function timeRows(label: string, { count, medianMs, p99Ms, maxMs }: Delays): string[][] {
  return count === 0 ? [] : [[label, `median ${medianMs} ms, p99 ${p99Ms} ms, max ${maxMs} ms`]]
}

function violationRows({ sim, violation }: ScenarioOutcome, durationMs: number): string[][] {
  if (violation === undefined) return [['violated', sim.now < durationMs ? 'nothing so far' : 'nothing']]
  return [
    ['violated', `${violation.fingerprint} at ${violation.at} ms`],
    ['reason', violation.detail],
  ]
}
