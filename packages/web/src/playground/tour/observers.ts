import { type Frame, HOLDINGS, nounOf, OPINIONS, type Run } from 'hearsay-lab/internal'
import { count, duration, number, percent } from '../../views/format.ts'

/** Reports how many running nodes have the latest message, and when the last one got it. */
export function reach(frame: Frame, run: Run): string {
  const { arrivals, holdings, states } = frame
  if (arrivals === undefined) return `No node has a ${nounOf(run)}.`
  const holders = holdings.filter((holding, node) => holding > 0 && states[node] === 0).length
  const time = delay(frame, run, arrivals.afterMs.at(-1) ?? 0)
  const isAll = holders === counter(frame, 'Running')
  return `${share(frame, holders)} had the ${nounOf(run)} ${isAll ? `after ${time}` : 'at the end'}.`
}

/** Reports how far the latest message has spread, and whether that is final. Returns undefined if there is none. */
export function progress(frame: Frame, run: Run): { readonly text: string; readonly isFinal: boolean } | undefined {
  const { arrivals, holdings, states } = frame
  if (arrivals === undefined) return undefined
  const held = holdings.filter((holding, node) => holding > 0 && states[node] === 0)
  const hasDiedOut = run.protocol === 'rumor' && !held.includes(HOLDINGS.indexOf('spreading'))
  const time = delay(frame, run, arrivals.afterMs.at(-1) ?? 0)
  const text = `${share(frame, held.length)} had the ${nounOf(run)} after ${time}.`
  return { text, isFinal: hasDiedOut || held.length === counter(frame, 'Running') }
}

/** Reports how soon the latest rumor reached half of the nodes in its publisher's zone. */
export function reachInZone(frame: Frame, run: Run): string {
  const { arrivals, zones } = frame
  const home = zones[arrivals?.node[0] ?? 0]
  const times = arrivals?.afterMs.filter((_, i) => zones[arrivals.node[i] ?? 0] === home) ?? []
  const halfMs = times[Math.ceil(zones.filter((zone) => zone === home).length / 2) - 1]
  if (halfMs === undefined) return 'The rumor did not reach half of its own zone.'
  return `Half of its own zone had the rumor after ${delay(frame, run, halfMs)}.`
}

/** Reports how many honest nodes have the latest valid message. */
export function honestReach({ holdings, liars }: Frame): string {
  const honest = holdings.filter((_, node) => liars[node] === 0)
  return `${honest.filter(Boolean).length} of ${honest.length} honest nodes had the valid message.`
}

/** Reports the cost of the latest message. */
export function copies(frame: Frame, run: Run): string {
  if (run.protocol === 'rumor') return `Each node sent ${number(counter(frame, 'Copies sent'))} copies on average.`
  return `That took ${count(counter(frame, 'Copies of it sent'), 'copy', 'copies')}.`
}

/** Reports how many nodes have received all messages or writes. */
export function completeness(frame: Frame, run: Run): string {
  return `${share(frame, counter(frame, `Have every ${nounOf(run)}`))} had every ${nounOf(run)} at the end.`
}

/** Reports how soon the latest crash was detected. */
export function detection(frame: Frame): string {
  const { x, series = [] } = frame.curves.find(({ id }) => id === 'detection') ?? {}
  const [suspected, failed] = series
  if (x === undefined || suspected === undefined || failed === undefined) return 'No node crashed.'
  const first = x.values[suspected.values.findIndex((nodes) => (nodes ?? 0) > 0)]
  const last = x.values[failed.values.findIndex((nodes) => (nodes ?? 0) >= counter(frame, 'Running'))]
  if (first === undefined) return 'No node suspected the crashed node.'
  const verdict =
    last === undefined ? 'but not all nodes declared it failed' : `and all nodes declared it failed within ${last} s`
  return `The crashed node was suspected within ${first} s, ${verdict}.`
}

/** Describes how often a running node was wrongly declared failed. */
export function falseFailures(frame: Frame): string {
  return mistakes(counter(frame, 'False failures'), 'declared failed')
}

/** Reports the running nodes that were suspected. */
export function falseSuspicions(frame: Frame): string {
  return mistakes(counter(frame, 'False suspicions'), 'suspected')
}

/** Reports how many liars and how many honest nodes their peers have quarantined. */
export function exclusions({ opinions, liars }: Frame): string {
  const excluded = [...opinions.keys()].filter((node) => OPINIONS[opinions[node] ?? 0] === 'quarantined')
  const honest = excluded.filter((node) => liars[node] === 0).length
  const all = count(liars.filter(Boolean).length, 'liar')
  return `Peers shut out ${excluded.length - honest} of ${all}, and ${count(honest, 'honest node')}.`
}

/** Reports how many of a ring's keys have changed owner. */
export function movedKeys({ curves }: Frame): string {
  const [moved, , modulo] =
    curves.find(({ id }) => id === 'ownership')?.series.map(({ values }) => percent((values.at(-1) ?? 0) / 100)) ?? []
  if (moved === '0%') return 'No key moved.'
  return `${moved} of the keys moved. With “hash modulo nodes”, ${modulo} would have moved.`
}

/** Reports how many units were sold, compared with the initial stock. */
export function sales(frame: Frame, { settings }: Run): string {
  const sold = `The servers sold ${count(counter(frame, 'Sold'), 'phone')} from a stock of ${settings['units']}`
  const oversold = counter(frame, 'Oversold')
  const verdict =
    oversold === 0 ? 'Every accepted order gets a phone.' : `${count(oversold, 'buyer')} paid for nothing.`
  return `${sold}, and refused ${count(counter(frame, 'Refused'), 'order')}. ${verdict}`
}

/** Reports how many invalid messages the nodes checked and rejected. */
export function rejections(frame: Frame): string {
  return `Nodes checked and rejected ${count(counter(frame, 'Invalid copies rejected'), 'invalid copy', 'invalid copies')}.`
}

function counter({ counters }: Frame, name: string): number {
  return counters.find(({ label }) => label === name)?.value ?? 0
}

function mistakes(times: number, verdict: string): string {
  return times === 0
    ? `No running node was ${verdict}.`
    : `A running node was wrongly ${verdict} ${count(times, 'time')}.`
}

function share(frame: Frame, nodes: number): string {
  const running = counter(frame, 'Running')
  return `${nodes === running ? 'All' : `${number(nodes)} of`} ${count(running, running < frame.states.length ? 'running node' : 'node')}`
}

function delay({ arrivals }: Frame, { protocol, settings }: Run, afterMs: number): string {
  if (protocol !== 'rumor') return duration(afterMs)
  const roundMs = Number(settings['roundMs'])
  return count(Math.floor((((arrivals?.sentAtMs ?? 0) % roundMs) + afterMs) / roundMs), 'round')
}
