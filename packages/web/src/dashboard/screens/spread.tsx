import type { PublishResponse, TraceResponse } from 'hearsay-agent'
import { useEffect, useState } from 'preact/hooks'
import { timeOfDay } from '../../views/format.ts'
import { Banner, Card, Empty, Field, Page } from '../../views/parts.tsx'
import { navigate, route } from '../../views/route.ts'
import { Spread as SpreadView } from '../../views/spread.tsx'
import { type ApiError, request, usePoll } from '../api.ts'
import { api } from './api-path.ts'
import { Loaded } from './loaded.tsx'
import { WriteButton } from '../write-button.tsx'

/**
 * How many times to retry the trace of a test message, and after what delay. Retries are needed because the trace
 * request can reach a member before the message does.
 */
const RETRACE = { times: 3, afterMs: 700 }

/** Sends a test message, or traces the message whose id is in the URL (`#/spread?id=ID`). */
export function Spread() {
  const id = route.value.query.get('id') ?? ''
  const poll = usePoll<TraceResponse>(id === '' ? undefined : api('trace', { id }), Infinity)
  const trace = poll.data
  const [draft, setDraft] = useState(id)
  const [sent, setSent] = useState<{ id?: string; retraces?: number; error?: ApiError }>({})
  useEffect(() => setDraft(id), [id])
  useEffect(() => {
    const { retraces = 0 } = sent
    if (trace?.id !== sent.id || retraces === 0 || trace?.noRecord?.length === 0) return undefined
    const timer = setTimeout(() => {
      setSent({ ...sent, retraces: retraces - 1 })
      poll.refresh()
    }, RETRACE.afterMs)
    return () => clearTimeout(timer)
  }, [trace])
  const send = async (): Promise<void> => {
    try {
      const message = await request<PublishResponse>('/v1/hearsay/test-message', { body: {} })
      setSent({ id: message.id, retraces: RETRACE.times })
      navigate(['spread'], { id: message.id })
    } catch (error) {
      setSent({ error: error as ApiError })
    }
  }
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    if (draft.trim() === id) poll.refresh()
    else navigate(['spread'], { id: draft.trim() })
  }
  return (
    <Page title="Spread" description="When each member received a message, and from which member.">
      <form class="row" onSubmit={onSubmit}>
        <WriteButton type="button" class="primary" onClick={() => void send()}>
          Send a test message
        </WriteButton>
        <Field label="Or enter a message id">
          <input
            required
            placeholder="0123456789ab-7"
            spellcheck={false}
            value={draft}
            onInput={({ currentTarget }) => setDraft(currentTarget.value)}
          />
        </Field>
        <button>Trace</button>
      </form>
      {sent.error && (
        <Banner tone="bad" title="The test message was not sent.">
          {sent.error.message}
        </Banner>
      )}
      {id === '' ? (
        <Card>
          <Empty title="No message is selected">
            A test message goes to every member, and applications do not see it. To follow one of your own messages,
            enter the id that <code>publish()</code> or <code>hearsay publish</code> returns.
          </Empty>
        </Card>
      ) : (
        <Loaded poll={poll} />
      )}
      {trace && <TraceResult key={id} trace={trace} />}
    </Page>
  )
}

function TraceResult({ trace }: { readonly trace: TraceResponse }) {
  const { id, publisher, publishedAt, arrivals, noRecord, silent } = trace
  if (publishedAt === null)
    return (
      <Card>
        <Empty title="No responding member has a record of this message">
          Check the id. A member remembers at least its last 10,000 messages, until it restarts.
        </Empty>
      </Card>
    )
  return (
    <>
      <SpreadView arrivals={arrivals} noRecord={noRecord} silent={silent} />
      <p class="note">
        {publisher === null
          ? `The publisher of ${id} did not respond, so times start at the earliest known arrival.`
          : `${publisher} published ${id} at ${timeOfDay(publishedAt)}.`}{' '}
        Each time is uncertain by half a round trip, so a member can appear before its sender. A member has no record if
        it does not subscribe, missed the message or has forgotten it. Failed members and Serf agents are not asked.
      </p>
    </>
  )
}
