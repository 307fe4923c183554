import { effect } from '@preact/signals'
import type { ErrorResponse, TailLine } from 'hearsay-agent'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { bytes, count, timeOfDay } from '../../views/format.ts'
import { Banner, Card, Empty, Timeline, type TimelineEntry } from '../../views/parts.tsx'
import { useHistoryState } from '../../views/history-state.ts'
import { href } from '../../views/route.ts'
import { ByteBudget, repeat } from '../polling.ts'
import { isReadOnly } from '../request.ts'
import { token } from '../token.ts'
import { api } from './api-path.ts'
import { previewText } from './value.tsx'
import { WriteButton } from '../write-button.tsx'

const MAX_ENTRIES = 100
/** The agent counts as unresponsive if it sends nothing for this long. It normally sends a line every second. */
const SILENCE_MS = 5000
const RETRY_MS = 1000
/**
 * The maximum number of open topic streams. A browser allows only six connections per host, and polling needs some of
 * them.
 */
const MAX_TAILS = 3
const MAX_REMEMBERED = 20

/** The entries of the latest tails that the user has left, by topic. */
const remembered = new Map<string, readonly TimelineEntry[]>()
effect(() => {
  if (token.value === '') remembered.clear()
})

/** Shows a sample of a topic's messages when the user asks for it. */
export function TopicTail({ topic }: { readonly topic: string }) {
  const [wasStarted, setOn] = useHistoryState('tail', false)
  const isOn = wasStarted && !isReadOnly.value
  const [entries, setEntries] = useState(remembered.get(topic) ?? [])
  const onLeave = useRef(() => {})
  onLeave.current = () => {
    const time = timeOfDay(Date.now())
    const pause = isOn ? [{ time, tone: 'muted' as const, text: 'Paused while another screen was open' }] : []
    remembered.delete(topic)
    if (entries.length > 0 && token.peek() !== '') remembered.set(topic, [...pause, ...entries])
    if (remembered.size > MAX_REMEMBERED) remembered.delete(remembered.keys().next().value ?? '')
  }
  useLayoutEffect(() => () => onLeave.current(), [])
  const [problem, setProblem] = useState('')
  useEffect(() => {
    setProblem('')
    if (!isOn) return undefined
    const stop = new AbortController()
    const add = (added: TimelineEntry[]): void =>
      setEntries((old) => [...added.reverse(), ...old].slice(0, MAX_ENTRIES))
    const tabs = new BroadcastChannel(`hearsay tails ${location.pathname}`)
    let newerTails = 0
    tabs.addEventListener('message', () => {
      if (++newerTails < MAX_TAILS) return
      setOn(false)
      add([
        { time: timeOfDay(Date.now()), tone: 'warn', text: `Stopped, because ${MAX_TAILS} newer tails have started` },
      ])
    })
    tabs.postMessage('started')
    const step = async (): Promise<number> => {
      try {
        await follow(topic, stop.signal, (lines) => {
          setProblem('')
          add(lines.flatMap(toEntry))
        })
      } catch (error) {
        if (!stop.signal.aborted && !document.hidden) setProblem((error as Error).message)
      }
      if (document.hidden)
        add([{ time: timeOfDay(Date.now()), tone: 'muted', text: 'Paused while the tab was hidden' }])
      return RETRY_MS
    }
    void repeat(step, new ByteBudget(), stop.signal)
    return () => {
      stop.abort()
      tabs.close()
    }
  }, [topic, isOn])
  return (
    <Card
      title="Live tail"
      description="Subscribes this agent, and shows up to 20 messages per second."
      actions={<WriteButton onClick={() => setOn(!isOn)}>{isOn ? 'Stop tail' : 'Start tail'}</WriteButton>}
    >
      {problem !== '' && (
        <Banner tone="bad" title="The tail is interrupted, and misses messages.">
          {problem}
        </Banner>
      )}
      {entries.length > 0 ? (
        <Timeline label="Messages" entries={entries} />
      ) : (
        <Empty>{isOn ? 'Waiting for a message…' : 'Start the tail to see new messages.'}</Empty>
      )}
    </Card>
  )
}

/** Reads the stream until the signal aborts, the tab is hidden or the agent falls silent. */
async function follow(topic: string, stop: AbortSignal, onLines: (lines: TailLine[]) => void): Promise<void> {
  const end = new AbortController()
  const signal = AbortSignal.any([stop, end.signal])
  const watch = (): number =>
    window.setTimeout(() => end.abort(new Error('The agent has stopped responding.')), SILENCE_MS)
  let timer = watch()
  document.addEventListener('visibilitychange', () => document.hidden && end.abort(), { signal })
  try {
    const headers = { authorization: `Bearer ${token.peek()}` }
    const response = await fetch(`..${api('tail', { topic })}`, { headers, signal, cache: 'no-store' })
    if (response.headers.get('content-type')?.includes('ndjson') !== true) {
      const body = (await response.json().catch(() => ({}))) as Partial<ErrorResponse>
      throw new Error(body.error?.message ?? 'The response is not from the agent.')
    }
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader()
    for (let rest = '', part = await reader?.read(); part?.value !== undefined; part = await reader?.read()) {
      clearTimeout(timer)
      timer = watch()
      const lines = (rest + part.value).split('\n')
      rest = lines.pop() ?? ''
      onLines(lines.map((line) => JSON.parse(line) as TailLine))
    }
  } finally {
    clearTimeout(timer)
    end.abort()
  }
}

function toEntry(line: TailLine): TimelineEntry[] {
  const time = timeOfDay(line.at)
  if (line.type === 'skipped')
    return line.count === 0
      ? []
      : [{ key: line.at, time, tone: 'muted', text: `${count(line.count, 'more message')} not shown` }]
  if (line.type === 'gap') {
    const { missed, from, reason } = line.gap
    const what = missed === null ? 'Messages may be missing' : `${count(missed, 'message')} missing`
    return [{ time, tone: 'warn', text: `${what} from ${from ?? 'a publisher'} (${reason})` }]
  }
  if (line.type !== 'message') return [{ time, tone: 'violet', text: (line as { type: string }).type }]
  const { id, from, payload } = line
  const text = (
    <>
      <a href={href(['spread'], { id })}>{id}</a>{' '}
      <span class="note">
        from {from}, {bytes(payload.bytes)}
      </span>
      <span class="mono output">{previewText(payload)}</span>
    </>
  )
  return [{ key: id, time, tone: 'info', text }]
}
