import type { CodecName } from 'hearsay'
import type { PublishResponse, TopicsResponse, TopicSummary } from 'hearsay-agent'
import { useState } from 'preact/hooks'
import { Chart } from '../../views/chart.tsx'
import { count, number, rate } from '../../views/format.ts'
import { Badge, Banner, Card, Field, Page, Stat, Stats } from '../../views/parts.tsx'
import { href, navigate, route } from '../../views/route.ts'
import { type Column, counted, Table } from '../../views/table.tsx'
import { ApiError, cluster, request, usePoll } from '../api.ts'
import { api } from './api-path.ts'
import { Loaded, Problem } from './loaded.tsx'
import { Silent, surveyMs } from './survey.tsx'
import { Lookup } from './lookup.tsx'
import { TopicTail } from './topic-tail.tsx'
import { useRates } from './use-rates.ts'
import { codecHint, knownCodec } from './value.tsx'
import { useDraft } from '../drafts.ts'
import { WriteButton } from '../write-button.tsx'

/** Shows the list of topics, or a single topic if the route names one. */
export function Topics() {
  const [, name] = route.value.path
  return name ? <Topic key={name} name={name} /> : <TopicList />
}

/**
 * Polls the topics, and computes message rates by comparing consecutive polls. Rates are available only if the same
 * members answered both polls.
 */
function useTopics(name: string | undefined, maxSamples: number) {
  const poll = usePoll<TopicsResponse>(api('topics', { name }), surveyMs())
  const read = ({ topics, answered, silent }: TopicsResponse) => ({
    epoch: JSON.stringify([answered, silent]),
    counters: new Map(
      (topics ?? []).flatMap(
        (one) =>
          [
            [`out ${one.name}`, one.published],
            [`in ${one.name}`, one.received],
          ] as const,
      ),
    ),
  })
  const description = `Reported to ${cluster.value?.name} by ${poll.data ? count(poll.data.answered, 'member') : 'the members'}.`
  return { poll, description, rates: useRates(poll.data, read, maxSamples) }
}

function TopicList() {
  const { poll, description, rates } = useTopics(undefined, 2)
  const rateColumn = (label: string, direction: string): Column<TopicSummary> => {
    const value = ({ name }: TopicSummary) => rates.of(`${direction} ${name}`).at(-1) ?? null
    return {
      label,
      numeric: true,
      value,
      render: (row) => (value(row) === null ? undefined : rate(value(row) ?? 0, 'msg')),
    }
  }
  const columns: Column<TopicSummary>[] = [
    { label: 'Topic', value: ({ name }) => name, render: ({ name }) => <a href={href(['topics', name])}>{name}</a> },
    { label: 'Flow', render: (topic) => <Flow {...topic} /> },
    counted('Publishers', (one) => one.publishers),
    counted('Subscribers', (one) => one.subscribers),
    rateColumn('Published', 'out'),
    rateColumn('Received', 'in'),
    counted('Buffered', (one) => one.buffered, 'msg'),
    counted('Gaps', (one) => one.gaps),
  ]
  return (
    <Page
      title="Topics"
      description={description}
      actions={<Lookup label="Topic name" action="Open" onSubmit={(name) => name && navigate(['topics', name])} />}
    >
      <Loaded poll={poll}>
        {({ topics, silent, isTruncated }) => (
          <>
            <Silent names={silent} />
            {isTruncated && (
              <Banner tone="info">
                There are too many topics to count them all. Open a topic for its exact figures.
              </Banner>
            )}
            <Card>
              <Table
                label="Topics"
                rows={topics}
                columns={columns}
                rowKey={({ name }) => name}
                filter
                empty="No member publishes or subscribes to a topic. Open any name to publish a message."
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Flow({ blocked, subscribers, publishers }: TopicSummary) {
  if (blocked > 0) return <Badge tone="warn">backpressure</Badge>
  if (subscribers === 0 || publishers === 0)
    return <Badge tone="muted">no {subscribers === 0 ? 'subscriber' : 'publisher'}</Badge>
  return <Badge tone="ok">open</Badge>
}

function Topic({ name }: { readonly name: string }) {
  const { poll, description, rates } = useTopics(name, 150)
  const series = [
    { label: 'Published', values: rates.of(`out ${name}`) },
    { label: 'Received by all subscribers', values: rates.of(`in ${name}`), tone: 'teal' as const },
  ]
  const { publishers = 0, subscribers = 0, published = 0, gaps = 0, blocked = 0 } = poll.data?.topics?.[0] ?? {}
  const members = (total: number) => ({ value: number(total), unit: total === 1 ? 'member' : 'members' })
  return (
    <Page title={name} description={description} actions={<a href={href(['topics'])}>All topics</a>}>
      <Loaded poll={poll}>
        {(data) => (
          <>
            <Silent names={data.silent} />
            <Stats>
              <Stat label="Publishers" {...members(publishers)} />
              <Stat label="Subscribers" {...members(subscribers)} />
              <Stat label="Published" value={number(published)} unit={published === 1 ? 'message' : 'messages'} />
              <Stat
                label="Missed"
                value={number(gaps)}
                unit={gaps === 1 ? 'gap' : 'gaps'}
                tone={gaps > 0 ? 'warn' : undefined}
              />
              <Stat label="Under backpressure" {...members(blocked)} tone={blocked > 0 ? 'warn' : undefined} />
            </Stats>
            <div class="columns">
              <Card title="Message rate">
                <Chart
                  label="Message rate"
                  x={{ label: 'Time', unit: 'time', values: rates.times }}
                  unit="msg/s"
                  series={series}
                />
              </Card>
              <Card
                title="Members"
                description="Messages since each member started or subscribed. Received includes those of publishers that have since stopped."
              >
                <Table
                  label="Members"
                  rows={data.members}
                  columns={MEMBER_COLUMNS}
                  pageSize={8}
                  empty="No member uses this topic yet."
                />
              </Card>
            </div>
          </>
        )}
      </Loaded>
      <div class="columns">
        <TopicTail topic={name} />
        <Publish topic={name} survey={poll.data} />
      </div>
    </Page>
  )
}

/** Returns the codecs with which the members decode a topic. */
function codecsOf(survey: TopicsResponse | undefined): CodecName[] {
  return [...new Set(survey?.members?.flatMap(({ codec }) => knownCodec(codec) ?? []))]
}

function Publish({ topic, survey }: { readonly topic: string; readonly survey: TopicsResponse | undefined }) {
  const [draft, setDraft] = useDraft('topic', topic)
  const { text: payload = '', original = '' } = draft ?? {}
  const [state, setState] = useState<{ isBusy?: boolean; sent?: PublishResponse; error?: ApiError }>({})
  const [polledCodec] = codecsOf(survey)
  const send = async (): Promise<PublishResponse> => {
    const [codec = polledCodec, other] = codecsOf(await request<TopicsResponse>(api('topics', { name: topic })))
    if (other !== undefined)
      throw new ApiError(409, '', `No message suits all members, because they use the codecs ${codec} and ${other}.`)
    const sent = await request<PublishResponse>(api('publish'), { body: { topic, payload, codec } })
    setDraft((typed) => typed && { ...typed, original: payload })
    return sent
  }
  const publish = (event: Event): void => {
    event.preventDefault()
    setState({ isBusy: true })
    send().then(
      (sent) => setState({ sent }),
      (error: ApiError) => setState({ error }),
    )
  }
  const { sent, error } = state
  return (
    <Card title="Publish" description="Every subscriber receives this message, as if an application had sent it.">
      <form class="stack" onSubmit={publish}>
        <Field label="Payload" hint={codecHint(polledCodec)}>
          <textarea
            rows={4}
            value={payload}
            onInput={({ currentTarget }) => setDraft({ text: currentTarget.value, original })}
          />
        </Field>
        <div class="row">
          <WriteButton class="primary" isBusy={state.isBusy === true}>
            Publish
          </WriteButton>
        </div>
      </form>
      {error && <Problem error={error} />}
      {sent && (
        <Banner tone="ok">
          Sent to {count(sent.sentTo, 'other member')}.{' '}
          <a href={href(['spread'], { id: sent.id })}>See how it spread</a>
        </Banner>
      )}
    </Card>
  )
}

const MEMBER_COLUMNS: Column<TopicsResponse['members'][number]>[] = [
  {
    label: 'Member',
    value: ({ member }) => member,
    render: ({ member, isBlocked }) => (
      <>
        {member} {isBlocked && <Badge tone="warn">waiting</Badge>}
      </>
    ),
  },
  counted('Published', (one) => one.published),
  counted('Received', (one) => (one.subscriptions > 0 ? one.received : null)),
  counted('Buffered', (one) => (one.subscriptions > 0 ? one.buffered : null)),
  counted('Gaps', (one) => (one.subscriptions > 0 ? one.gaps : null)),
]
