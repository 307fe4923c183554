import { stripVTControlCharacters } from 'node:util'
import pc from 'picocolors'
import { type Output, terminalSize, wrapText } from 'hearsay-agent/internal'
import { formatMs, plural } from 'hearsay-common'
import type { Fault } from 'hearsay/unstable'
import type { ScenarioAction } from '../../experiments/scenario/action.ts'
import type { QuorumEvent, ScenarioMemberEvent, ScenarioOutcome } from '../../experiments/scenario/scenario-run.ts'
import type { Scenario } from '../../experiments/scenario/scenario.ts'
import { namesOf } from '../../playground/describe-action.ts'
import type { LogEntry } from '../../playground/frame.ts'

/** Something that happened in a run. */
export type Moment = Omit<LogEntry, 'id'>

/** What one node reported about a member, or about its own quorum. */
type Report = ScenarioMemberEvent | (QuorumEvent & { readonly member?: undefined })

const MAX_LINES = 100
/**
 * Reports of the same event about one member are merged into one line. A new line starts after a pause of this length,
 * or when a node reports the event a second time.
 */
const EPISODE_MS = 10_000
const JOIN_MS = 2000
const COLORS = { info: String, ok: pc.green, warn: pc.yellow, bad: pc.red }
const NEWS: Readonly<Record<Report['type'], readonly [Moment['tone'], string]>> = {
  joined: ['ok', 'sees % join'],
  suspected: ['warn', 'suspects %'],
  refuted: ['ok', 'learns that % is alive'],
  dead: ['bad', 'declares % failed'],
  left: ['info', 'sees % leave'],
  minority: ['warn', 'finds that it has no quorum (it cannot reach a majority)'],
  majority: ['ok', 'gains a quorum'],
}

/** Prints what happened, in order. A pipe gets only the rows of the result, so the timeline goes to standard error. */
export function printTimeline(output: Output, moments: readonly Moment[], heading?: string): void {
  if (moments.length === 0) return
  const width = Math.min(100, terminalSize(process.stdout).columns) - 12
  const lines = abridge(moments).map(({ atMs, tone, text }) => {
    const time = `${(atMs / 1000).toFixed(1)} s`.padStart(10)
    const body = wrapText(text, width).join(`\n${' '.repeat(12)}`)
    return `${pc.dim(time)}  ${COLORS[tone](body)}\n`
  })
  if (heading !== undefined) lines.unshift(`${pc.bold(heading)}\n`)
  if (output.mode === 'human') output.line(lines.join(''))
  else process.stderr.write(`${stripVTControlCharacters(lines.join(''))}\n`)
}

/** Shortens a long timeline. Of the lines that differ only in their numbers, it keeps the first few and the last. */
function abridge(moments: readonly Moment[]): readonly Moment[] {
  if (moments.length <= MAX_LINES) return moments
  const kinds = new Map<string, Moment[]>()
  for (const moment of moments) {
    const kind = moment.text.replace(/, and so .*|\d[\d.]*(?: m?s\b)?|\.$/g, '')
    if (kinds.get(kind)?.push(moment) === undefined) kinds.set(kind, [moment])
  }
  const max = Math.max(2, Math.floor(MAX_LINES / 2 / kinds.size))
  const notes = new Map<Moment | undefined, string>()
  for (const similar of kinds.values()) {
    for (const moment of [...similar.slice(0, max), similar.at(-1)]) notes.set(moment, '')
    const omitted = similar.length - max - 1
    if (omitted > 0) notes.set(similar[max - 1], ` (Not shown: ${plural(omitted, 'later line')} like this.)`)
  }
  return moments.filter((one) => notes.has(one)).map((one) => ({ ...one, text: `${one.text}${notes.get(one)}` }))
}

/** Returns the timeline of a scenario's run: the injected faults, the nodes' reactions, and the run's outcome. */
export function timelineOf(scenario: Scenario, outcome: ScenarioOutcome): Moment[] {
  const { actions, nodes } = scenario
  const { sim, faults, memberEvents, quorumEvents, lastChangeAt, disagreements, violation } = outcome
  const causes = [...faults.flatMap(describeFault), ...actions.flatMap(describeAction)]
  const episodes: Report[][] = []
  const open = new Map<string, Report[]>()
  const missing = new Set<string>()
  const present = new Set(Array.from({ length: nodes }, (_, index) => namesOf([index])))
  for (const event of [...memberEvents, ...quorumEvents] as Report[]) {
    const { at, type, observer, member = '' } = event
    if (observer === member) continue
    const key = `${type} ${member}`
    const ageMs = at - (open.get(key)?.at(-1)?.at ?? -Infinity)
    // A newly started node reports a join for every existing member. Skip those reports, because nothing has changed.
    const isReturn = type === 'joined' && missing.delete(`${observer} ${member}`)
    if (type === 'joined' && !isReturn && present.has(member) && ageMs > JOIN_MS) continue
    if (type === 'refuted') open.delete(`suspected ${member}`)
    if (type === 'dead') missing.add(`${observer} ${member}`)
    const isRepeat = ageMs > EPISODE_MS || open.get(key)?.some((earlier) => earlier.observer === observer)
    if (type === 'joined' ? !present.has(member) || ageMs > JOIN_MS : isRepeat)
      episodes.push(open.set(key, []).get(key) ?? [])
    open.get(key)?.push(event)
    if (type === 'joined') present.add(member)
    else if (type === 'dead' || type === 'left') present.delete(member)
  }
  const ending =
    disagreements.length === 0
      ? `All running nodes agree on the members. No member list has changed since ${(lastChangeAt / 1000).toFixed(1)} s.`
      : `The nodes still disagree: ${disagreements[0]}.`
  const text =
    violation === undefined
      ? outcome.up === 0
        ? 'No node is running.'
        : ending
      : `A property is violated: ${violation.detail}.`
  const end: Moment = {
    atMs: sim.now,
    tone: violation === undefined && disagreements.length === 0 ? 'ok' : 'bad',
    text,
  }
  const moments = [...causes, ...episodes.flatMap(describeEpisode)].filter(({ atMs }) => atMs <= sim.now)
  return [...moments.sort((a, b) => a.atMs - b.atMs), end, ...tooLate(scenario.faults, scenario.durationMs)]
}

/** Returns a warning for each fault or action that is scheduled after the end of its run. */
export function tooLate(planned: readonly { at: number; kind: string }[], atMs: number): Moment[] {
  const late = planned.filter(({ at }) => at > atMs)
  return late.map(({ at, kind }) => ({
    atMs,
    tone: 'warn',
    text: `The run ends before the ${kind} at ${formatMs(at)}.`,
  }))
}

function describeEpisode([first, ...later]: readonly Report[]): Moment[] {
  if (first === undefined) return []
  const [tone, news] = NEWS[first.type]
  const others = new Set(later.map(({ observer }) => observer).filter((name) => name !== first.observer)).size
  const spread = others === 0 ? '' : `, and so ${others === 1 ? 'does' : 'do'} ${plural(others, 'other node')}`
  const within = others === 0 ? '' : ` within ${formatMs(Math.max(1, (later.at(-1)?.at ?? 0) - first.at))}`
  return [
    { atMs: first.at, tone, text: `${first.observer} ${news.replace('%', first.member ?? '')}${spread}${within}.` },
  ]
}

function describeFault(fault: Fault): Moment[] {
  const sides = 'groups' in fault ? ` between ${fault.groups.map(namesOf).join(' and ')}` : ''
  const nodes = 'nodes' in fault && fault.nodes !== undefined ? ` of ${namesOf(fault.nodes)}` : ''
  const share = 'probability' in fault ? ` of ${Number((100 * fault.probability).toFixed(1))} % of the packets` : ''
  const details = Object.entries(fault).flatMap(([key, value]: [string, unknown]) => {
    if (key === 'from' || key === 'to') return Array.isArray(value) ? ` ${key} ${namesOf(value as number[])}` : []
    return typeof value === 'number' && !['at', 'durationMs', 'probability'].includes(key) ? ` (${key}: ${value})` : []
  })
  const what = `${fault.kind}${sides}${nodes}${share}${details.join('')}`
  const label = ['heal', 'resume', 'restart'].includes(fault.kind) ? 'Repair' : 'Fault'
  const endMs = fault.at + ('durationMs' in fault ? (fault.durationMs ?? Infinity) : Infinity)
  return [
    { atMs: fault.at, tone: 'info', text: `${label}: ${what}.` },
    { atMs: endMs, tone: 'info', text: `Scheduled end of the fault: ${what}.` },
  ]
}

function describeAction(action: ScenarioAction): Moment[] {
  const { at: atMs, node, every } = action
  const verbs = {
    publish: 'publishes a message',
    write: 'writes a key',
    leave: 'leaves',
    restart: 'is killed, and restarts',
    replace: 'loses power, and is replaced',
  }
  const after = 'downMs' in action && action.downMs > 0 ? ` after ${formatMs(action.downMs)}` : ''
  const repeats = every === undefined ? '' : `, and again every ${formatMs(every.periodMs)}`
  return [{ atMs, tone: 'info', text: `${namesOf([node])} ${verbs[action.kind]}${after}${repeats}.` }]
}
