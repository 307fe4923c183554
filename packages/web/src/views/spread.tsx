import { useEffect, useMemo, useState } from 'preact/hooks'
import { Chart } from './chart.tsx'
import { count, duration, number, percent, shorten } from './format.ts'
import { Badge, Card, Empty, Legend, Stat, Stats } from './parts.tsx'
import type { Tone } from './status.ts'
import { type Column, Table } from './table.tsx'

/** The first arrival of a message at a member. */
export interface Arrival {
  readonly member: string
  readonly afterMs: number
  /** The uncertainty of `afterMs`, in either direction. */
  readonly errorMs?: number
  /**
   * The hop count, which is 0 at the publisher. Null if the message arrived by repair, or the protocol does not count
   * hops.
   */
  readonly hops: number | null
  /** The member that the message came from. Null for the publisher itself, and if the sender is unknown. */
  readonly via: string | null
  readonly duplicates?: number
}

interface SpreadProps {
  /** The arrivals, earliest first. There must be at least one. */
  readonly arrivals: readonly Arrival[]
  /** The members that reported having no record of the message. Members that did not answer are in `silent`. */
  readonly noRecord: readonly string[]
  readonly silent?: readonly string[]
  /** Whether to show the coverage curve. Set it to false if the page has its own curve. */
  readonly hasCurve?: boolean
}

/** A tree with more members than this is drawn without labels and at a fixed height. */
const MAX_LABELED = 32
const REPLAY = { totalMs: 4000, maxStepMs: 600, maxSteps: 50 }
const HOPS: readonly { readonly label: string; readonly tone: Tone }[] = [
  { label: 'Publisher', tone: 'ok' },
  { label: 'Hop 1', tone: 'info' },
  { label: 'Hop 2', tone: 'violet' },
  { label: 'Hop 3 or later', tone: 'teal' },
  { label: 'Repaired, or hop unknown', tone: 'warn' },
]

/** Shows how one message spread: summary numbers, a tree that can be replayed, the coverage over time, and a table. */
export function Spread({ arrivals, noRecord, silent = [], hasCurve = true }: SpreadProps) {
  const [chosen, setChosen] = useState(Infinity)
  const shown = Math.min(chosen, arrivals.length)
  const total = arrivals.length + noRecord.length + silent.length
  const others = arrivals.slice(1)
  const timeOf = (arrival: Arrival | undefined): string => (arrival === undefined ? '–' : duration(arrival.afterMs))
  const path = longestPath(arrivals)
  const coverage = arrivals.map((_, i) => (i < shown ? (100 * (i + 1)) / total : null))
  return (
    <>
      <Stats>
        <Stat
          label="Reached"
          value={percent(Math.floor((1000 * arrivals.length) / total) / 1000)}
          tone={arrivals.length === total ? 'ok' : 'warn'}
          note={`${number(arrivals.length)} of ${count(total, 'member')}`}
        />
        <Stat label="Median arrival" value={timeOf(others[(others.length - 1) >> 1])} note="without the publisher" />
        <Stat label="Last arrival" value={timeOf(others.at(-1))} note={shorten(others.at(-1)?.member ?? '', 32)} />
        <Stat
          label="Longest path"
          value={count(path.at(-1)?.hops ?? 0, 'hop')}
          note={shorten(path.map(({ member }) => shorten(member, 16)).join(' → '), 80)}
        />
      </Stats>
      <div class="columns">
        <Card title="Hop by hop" description="Each member is drawn below the one that sent it the message.">
          <Scrubber arrivals={arrivals} shown={shown} onChange={setChosen} />
          <Tree arrivals={arrivals} shown={shown} />
        </Card>
        {hasCurve && (
          <Card title="Coverage" description="The share of the members that had the message, as measured.">
            {others.length === 0 ? (
              <Empty>A curve needs arrivals at two members or more.</Empty>
            ) : (
              <Chart
                label="Coverage"
                x={{ label: 'Time since publication', unit: 'ms', values: arrivals.map(({ afterMs }) => afterMs) }}
                unit="%"
                max={100}
                series={[{ label: 'Members reached', values: coverage, stepped: true }]}
              />
            )}
          </Card>
        )}
      </div>
      <Card title="Arrivals" description="Members without the message are listed first.">
        <Table
          label="Arrivals"
          filter={total > 10}
          rows={[
            ...noRecord.map((member): Row => ({ member, outcome: 'no record' })),
            ...silent.map((member): Row => ({ member, outcome: 'no response' })),
            ...arrivals.map((arrival): Row => ({ ...arrival, outcome: arrival.hops === 0 ? 'published' : 'received' })),
          ]}
          columns={COLUMNS.filter(({ label }) => label !== 'Duplicates' || arrivals[0]?.duplicates !== undefined)}
        />
      </Card>
    </>
  )
}

const OUTCOMES = { published: 'ok', received: 'info', 'no record': 'bad', 'no response': 'warn' } as const

type Row = Partial<Arrival> & { readonly member: string; readonly outcome: keyof typeof OUTCOMES }

const COLUMNS: readonly Column<Row>[] = [
  { label: 'Member', value: ({ member }) => member },
  {
    label: 'Outcome',
    value: ({ outcome }) => outcome,
    render: ({ outcome }) => <Badge tone={OUTCOMES[outcome]}>{outcome}</Badge>,
  },
  { label: 'From', value: ({ via }) => via },
  { label: 'Hops', numeric: true, value: ({ hops }) => hops },
  {
    label: 'After',
    numeric: true,
    value: ({ afterMs }) => afterMs,
    render: ({ afterMs, errorMs = 0 }) =>
      afterMs === undefined ? undefined : duration(afterMs) + (errorMs === 0 ? '' : ` ± ${duration(errorMs)}`),
  },
  { label: 'Duplicates', numeric: true, value: ({ duplicates }) => duplicates },
]

/**
 * A slider that selects how many arrivals are shown. When moved fully to the right, it reports `Infinity`, so that
 * future arrivals are shown too.
 */
function Scrubber(props: { arrivals: readonly Arrival[]; shown: number; onChange: (shown: number) => void }) {
  const { arrivals, shown } = props
  const { length } = arrivals
  const [isPlaying, setPlaying] = useState(false)
  const moveTo = (next: number, keepsPlaying: boolean): void => {
    props.onChange(next < length ? next : Infinity)
    setPlaying(keepsPlaying && next < length)
  }
  useEffect(() => {
    if (!isPlaying) return undefined
    const stride = Math.ceil(length / REPLAY.maxSteps)
    const stepMs = Math.min(REPLAY.maxStepMs, (REPLAY.totalMs * stride) / length)
    const timer = setTimeout(() => moveTo(shown + stride, true), stepMs)
    return () => clearTimeout(timer)
  }, [isPlaying, shown])
  const { member, via, hops, afterMs } = arrivals[shown - 1] as Arrival
  const source = via === null ? '' : ` from ${shorten(via, 32)}`
  const action = hops === 0 ? 'published the message' : `received it${source} after ${duration(afterMs)}`
  const text = `${number(shown)} of ${number(length)}: ${shorten(member, 32)} ${action}`
  return (
    <div class="row scrubber">
      <button disabled={length === 1} onClick={() => moveTo(shown === length ? 1 : shown, !isPlaying)}>
        {isPlaying ? 'Pause' : 'Replay'}
      </button>
      <input
        type="range"
        aria-label="Arrivals shown"
        aria-valuetext={text}
        min={1}
        max={length}
        value={shown}
        onInput={({ currentTarget }) => moveTo(currentTarget.valueAsNumber, false)}
      />
      <p class="readout">{text}</p>
    </div>
  )
}

/**
 * Draws the spread tree, with one row per member and time running left to right. The whole tree uses only a few SVG
 * paths, so it renders quickly even with thousands of members.
 */
function Tree({ arrivals, shown }: { readonly arrivals: readonly Arrival[]; readonly shown: number }) {
  const rows = useMemo(() => inTreeOrder(arrivals), [arrivals])
  const endMs = arrivals.at(-1)?.afterMs ?? 0
  const x = (index: number): number => Math.round((1000 * (arrivals[index]?.afterMs ?? 0)) / (endMs || 1))
  const paths = [...HOPS, { label: 'Not yet', tone: 'pending' }].map(({ tone }) => ({ tone, lines: '', dots: '' }))
  for (const [y, { index, parentRow }] of rows.entries()) {
    const path = paths[index < shown ? kindOf(arrivals[index] as Arrival) : HOPS.length] as (typeof paths)[number]
    const parent = rows[parentRow]
    path.dots += `M${x(index)} ${y}h0`
    if (parent !== undefined) path.lines += `M${x(parent.index)} ${parentRow}V${y}H${x(index)}`
  }
  const isLabeled = rows.length <= MAX_LABELED
  const kinds = new Set(arrivals.map(kindOf))
  const label = `The tree of ${count(rows.length, 'arrival')}. The table of arrivals has the same data.`
  return (
    <figure class="stack">
      <div class={`tree ${isLabeled ? 'labeled' : ''}`} role="img" aria-label={label}>
        <div class="names">{isLabeled && rows.map(({ index }) => <div>{arrivals[index]?.member}</div>)}</div>
        <div class="plot">
          <svg viewBox={`0 -0.5 1000 ${rows.length}`} preserveAspectRatio="none">
            {paths.toReversed().map(({ tone, lines }) => (
              <path class={tone} d={lines} />
            ))}
            {paths.map(({ tone, dots }) => (
              <path class={`dots ${tone}`} d={dots} />
            ))}
          </svg>
        </div>
        <div class="axis">
          {(endMs === 0 ? [0] : [0, 0.5, 1]).map((part) => (
            <span>{duration(part * endMs)}</span>
          ))}
        </div>
      </div>
      <Legend items={HOPS.filter((_, kind) => kinds.has(kind)).map((item) => ({ ...item, mark: 'dot' }))} />
    </figure>
  )
}

function kindOf({ hops }: Arrival): number {
  return hops === null ? HOPS.length - 1 : Math.min(hops, HOPS.length - 2)
}

/**
 * Sorts the arrivals in depth-first order. An arrival starts a new tree if its sender is unknown, or if its chain of
 * senders forms a cycle.
 */
function inTreeOrder(arrivals: readonly Arrival[]): { index: number; parentRow: number }[] {
  const children = new Map<string | null, number[]>(arrivals.map(({ member }) => [member, []]))
  const roots = [...arrivals.keys()].filter((i) => children.get(arrivals[i]?.via ?? null)?.unshift(i) === undefined)
  const pending = [...roots, ...arrivals.keys()].reverse().map((index) => ({ index, parentRow: -1 }))
  const rows = new Map<number, (typeof pending)[number]>()
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (rows.has(next.index)) continue
    const parentRow = rows.size
    rows.set(next.index, next)
    for (const index of children.get(arrivals[next.index]?.member ?? null) ?? []) pending.push({ index, parentRow })
  }
  return [...rows.values()]
}

/**
 * Returns the path to the arrival with the most hops. In a tie, the latest arrival wins. If a sender on the path is
 * unknown, the earlier hops are omitted.
 */
function longestPath(arrivals: readonly Arrival[]): Arrival[] {
  const byName = new Map<string | null, Arrival>(arrivals.map((arrival) => [arrival.member, arrival]))
  const path = new Set([arrivals.reduce((far, next) => ((next.hops ?? -1) >= (far.hops ?? 0) ? next : far))])
  for (const step of path) path.add(byName.get(step.via) ?? step)
  return [...path].reverse()
}
