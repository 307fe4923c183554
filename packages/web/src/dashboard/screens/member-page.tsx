import type { Member } from 'hearsay'
import type { Opinion, ServicesResponse, TimelineEntry, WhyResponse } from 'hearsay-agent'
import { useEffect, useState } from 'preact/hooks'
import { Chart } from '../../views/chart.tsx'
import { count, timeOfDay } from '../../views/format.ts'
import { Badge, Banner, Card, Details, Empty, Page, Timeline } from '../../views/parts.tsx'
import { href } from '../../views/route.ts'
import { Table } from '../../views/table.tsx'
import { type Tone, toneOf } from '../../views/status.ts'
import { type Cluster, cluster, usePoll } from '../api.ts'
import { DemoControls } from '../demo-controls.tsx'
import { locationOf, MemberLink, StatusBadge, Tags, tagsOf } from './member-parts.tsx'
import { api } from './api-path.ts'
import { Loaded } from './loaded.tsx'

const ENTRY_TONES: Readonly<Record<TimelineEntry['type'], Tone>> = {
  join: 'ok',
  ack: 'ok',
  refute: 'ok',
  release: 'ok',
  leave: 'muted',
  reap: 'muted',
  transport: 'info',
  probe: 'warn',
  silence: 'warn',
  suspect: 'warn',
  second: 'warn',
  accused: 'warn',
  conflict: 'bad',
  quarantine: 'bad',
  fail: 'bad',
}

/** The page for one member. It shows the member's services and its `hearsay why` report. */
export function MemberPage({ name }: { readonly name: string }) {
  const { members, name: observer } = cluster.value as Cluster
  const member = members.find((other) => other.name === name)
  // Each explanation queries other members, so it is repeated quickly only until it has caught up with the status.
  const [explained, setExplained] = useState(member?.status)
  const poll = usePoll<WhyResponse>(api('why', { node: name }), explained === member?.status ? 10_000 : 1000)
  const why = poll.data
  useEffect(() => why && setExplained(why.member?.status), [why])
  const entries = why?.timeline?.map(({ at, type, text }) => ({
    time: timeOfDay(at),
    tone: toneOf(type, ENTRY_TONES),
    text,
  }))
  return (
    <Page
      title={name}
      description={
        <>
          <a href={href(['members'])}>All members</a> · as seen by {observer}
        </>
      }
      actions={<DemoControls name={name} />}
    >
      <Loaded poll={poll} />
      {why?.member?.status === member?.status ? (
        why && (
          <Banner tone={why.member ? toneOf(why.member.status) : 'muted'} title={why.conclusion}>
            {why.advice} {why.isGuess && 'The cause is a guess, based on the history and on what other members report.'}
          </Banner>
        )
      ) : (
        // An explanation takes seconds if a member does not answer, and must not contradict the status meanwhile.
        <Banner
          tone={member ? toneOf(member.status) : 'muted'}
          title={`The status of ${name} is ${member?.status ?? 'unknown'}.`}
        >
          Asking the other members for the cause…
        </Banner>
      )}
      <div class="columns">
        {member && <MemberDetails member={member} why={why} />}
        {entries && (
          <Card title="History" description="Newest first.">
            {entries.length === 0 ? (
              <Empty>Nothing has happened to this member since the agent started.</Empty>
            ) : (
              <Timeline label="History" entries={entries.toReversed()} />
            )}
          </Card>
        )}
      </div>
      {why?.phi && <PhiChart values={why.phi.values} />}
      {(member ?? why) && <MemberServices name={name} />}
      {why && <Opinions name={name} />}
    </Page>
  )
}

function MemberDetails({ member, why }: { readonly member: Member; readonly why: WhyResponse | undefined }) {
  const { status, address, incarnation, transports, self } = member
  const ack = why?.lastAck && `at ${timeOfDay(why.lastAck.at)}, after ${why.lastAck.rttMs.toFixed(1)} ms`
  const phi = why?.phi?.values.at(-1)
  const probes = {
    'Last ack': ack === null ? 'no probe has been acknowledged yet' : ack,
    Phi: why && (phi === undefined ? 'not monitored by heartbeats' : `φ ${phi.toFixed(1)}`),
    Transports: status === 'alive' ? `UDP ${transports.datagram}, TCP ${transports.stream}` : undefined,
  }
  return (
    <Card title="Details">
      <Details
        items={{
          Status: <StatusBadge status={status} />,
          Address: address,
          Zone: locationOf(member) ?? 'not set',
          Tags: <Tags tags={tagsOf(member)} />,
          Incarnation: incarnation,
          ...(self ? {} : probes),
        }}
      />
    </Card>
  )
}

function PhiChart({ values }: { readonly values: readonly number[] }) {
  const x = { label: 'Probes, up to the latest', unit: '', values: values.map((_, i) => i + 1 - values.length) }
  return (
    <Card title="Suspicion level" description="Phi rises while this member’s heartbeats are overdue.">
      <Chart label="Suspicion level" x={x} unit="φ" max={1} series={[{ label: 'Phi', values }]} />
    </Card>
  )
}

function MemberServices({ name }: { readonly name: string }) {
  const poll = usePoll<ServicesResponse>(api('services', { node: name }), 2000)
  const health = (service: ServicesResponse['services'][number]) =>
    (['passing', 'warning', 'critical'] as const).map(
      (status, i) =>
        service[status] > 0 && (
          <Badge tone={(['ok', 'warn', 'bad'] as const)[i] as Tone}>{`${service[status]} ${status}`}</Badge>
        ),
    )
  return (
    <Card title="Services">
      <Loaded poll={poll} />
      {poll.data && (
        <Table
          label="Services"
          rows={poll.data.services}
          columns={[
            {
              label: 'Service',
              value: (service) => service.name,
              render: (service) => <a href={href(['services', service.name])}>{service.name}</a>,
            },
            { label: 'Instances', render: (service) => <span class="row">{health(service)}</span> },
            { label: 'Tags', render: ({ tags }) => <Tags tags={tags} maxLength={40} /> },
          ]}
          empty={
            <>
              This member has no services. Register one with <code>hearsay service register</code>.
            </>
          }
        />
      )}
    </Card>
  )
}

function Opinions({ name }: { readonly name: string }) {
  const [isAsked, setAsked] = useState(false)
  const poll = usePoll<WhyResponse>(isAsked ? api('why', { node: name, all: 'true' }) : undefined, Infinity)
  const opinions = poll.data?.opinions
  const responded = new Set(opinions?.map(({ from }) => from))
  const silent = (cluster.value as Cluster).members.filter(
    (other) => other.status !== 'left' && !responded.has(other.name),
  )
  const rows: (Partial<Opinion> & { from: string })[] = [
    ...(opinions ?? []),
    ...silent.map((other) => ({ from: other.name })),
  ]
  return (
    <Card
      title="Opinions"
      description={
        opinions ? `${count(opinions.length, 'member')} responded ${Math.round(poll.ageMs / 1000)} s ago.` : undefined
      }
      actions={<button onClick={() => (isAsked ? poll.refresh() : setAsked(true))}>Ask all members</button>}
    >
      {isAsked ? <Loaded poll={poll} /> : <Empty>Ask the other members what they know about {name}.</Empty>}
      {opinions && (
        <Table
          label="Opinions"
          filter={rows.length > 10}
          rows={rows}
          columns={[
            { label: 'Member', value: ({ from }) => from, render: ({ from }) => <MemberLink name={from} /> },
            {
              label: 'Reports it as',
              value: ({ status }) => status,
              render: ({ status }) =>
                status === undefined ? <Badge tone="muted">no response</Badge> : <StatusBadge status={status} />,
            },
            { label: 'Incarnation', numeric: true, value: ({ incarnation }) => incarnation },
            {
              label: 'Latest event',
              render: ({ timeline = [] }) => timeline.map(({ at, text }) => `${timeOfDay(at)} ${text}`).at(-1),
            },
          ]}
        />
      )}
    </Card>
  )
}
