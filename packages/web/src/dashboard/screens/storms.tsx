import type { EvidenceResponse, StatsResponse } from 'hearsay-agent'
import type { StormSource } from 'hearsay/unstable/admin'
import { Chart } from '../../views/chart.tsx'
import { duration, number, percent, shorten } from '../../views/format.ts'
import { Badge, Banner, Card, Empty, Page, Stat, Stats } from '../../views/parts.tsx'
import { type Column, counted, Table } from '../../views/table.tsx'
import { cluster, usePoll } from '../api.ts'
import { api } from './api-path.ts'
import { Loaded } from './loaded.tsx'
import { Quarantine } from './quarantine.tsx'
import { useRates } from './use-rates.ts'

/**
 * The screen that shows storm control, dropped input, quarantined members and the evidence collected in strict mode.
 */
export function Storms() {
  const poll = usePoll<StatsResponse>(api('stats'), 1000)
  const rates = useRates(
    poll.data,
    ({ storm, packetsReceived, dropped }) => {
      const invalid =
        Object.values(dropped ?? {}).reduce((sum, total) => sum + total, 0) - (dropped?.['ERR_OVERLOADED'] ?? 0)
      return { counters: new Map(Object.entries({ ...dropped, shed: storm?.shed, packetsReceived, invalid })) }
    },
    300,
  )
  const series = [
    { label: 'Received packets', values: rates.of('packetsReceived') },
    { label: 'Shed', values: rates.of('shed'), tone: 'bad' as const },
    { label: 'Other drops', values: rates.of('invalid'), tone: 'warn' as const },
  ]
  const dropColumns: Column<[string, number]>[] = [
    { label: 'Reason', value: ([code]) => code, render: ([code]) => <span class="mono">{code}</span> },
    counted('Now', ([code]) => rates.of(code).at(-1), 'drops/s'),
    counted('Total drops', ([, total]) => total),
  ]
  return (
    <Page
      title="Storms and quarantine"
      description={`How ${cluster.value?.name} protects itself. Each member decides on its own.`}
    >
      <Loaded poll={poll}>
        {({ storm, dropped, eventLoopLagMs }) => (
          <>
            {storm.isActive && (
              <Banner tone="bad" title="This agent is overloaded.">
                The storm has lasted {duration(storm.durationMs)}. Each sender gets an equal share of the agent’s time.
              </Banner>
            )}
            <Stats>
              <Stat
                label="Storm control"
                value={storm.isActive ? 'Storm' : 'Calm'}
                tone={storm.isActive ? 'bad' : 'ok'}
              />
              <Stat label="Since the start" value={number(storm.count)} unit={storm.count === 1 ? 'storm' : 'storms'} />
              <Stat
                label="Shed"
                value={number(storm.shed)}
                unit={storm.shed === 1 ? 'message' : 'messages'}
                tone={storm.shed > 0 ? 'warn' : undefined}
              />
              <Stat label="Event loop lag" value={number(eventLoopLagMs)} unit="ms" />
            </Stats>
            <div class="columns">
              <Card title="Received and shed traffic">
                <Chart
                  label="Received and shed traffic"
                  x={{ label: 'Time', unit: 'time', values: rates.times }}
                  unit="per second"
                  series={series}
                />
              </Card>
              <Card title="Drops by reason">
                <Table
                  label="Drops"
                  rows={Object.entries(dropped).sort((a, b) => b[1] - a[1])}
                  columns={dropColumns}
                  pageSize={6}
                  empty="This agent has dropped nothing since it started."
                />
              </Card>
            </div>
            {storm.count > 0 && (
              <div class="columns">
                <Sources label="Sender" rows={storm.senders} isActive={storm.isActive} />
                <Sources label="Message type" rows={storm.types} isActive={storm.isActive} />
              </div>
            )}
          </>
        )}
      </Loaded>
      <Quarantine />
      <Evidence />
    </Page>
  )
}

function Sources({ label, rows, isActive }: { label: string; rows: readonly StormSource[]; isActive: boolean }) {
  const columns: Column<StormSource>[] = [
    { label, value: ({ name }) => name },
    counted('Rate', ({ rate }) => rate, 'msg/s'),
    { label: 'Share of time', numeric: true, value: ({ load }) => load, render: ({ load }) => percent(load) },
  ]
  return (
    <Card title={`${label}s of the ${isActive ? 'current' : 'last'} storm`}>
      <Table label={`${label}s`} rows={rows} columns={columns} empty="The storm was too short to measure them." />
    </Card>
  )
}

function Evidence() {
  const poll = usePoll<EvidenceResponse>(api('evidence'), 5000)
  return (
    <Card
      title="Evidence"
      description="Signed proofs that a member has sent conflicting messages, and keys that an operator has revoked."
    >
      <Loaded poll={poll}>
        {({ proofs, revocations, publicKeys }) => {
          if (Object.keys(publicKeys).length === 0)
            return <Empty>Strict mode is off, so messages are not signed and there is no evidence.</Empty>
          const rows = [
            ...proofs.map((proof) => ({
              ...proof,
              kind: 'equivocation',
              detail: `Two statements about ${proof.stream} at position ${proof.position}`,
            })),
            ...revocations.map((one) => ({
              ...one,
              kind: 'revoked',
              detail: `By the operator ${shorten(one.operator, 24)}`,
            })),
          ]
          return (
            <Table
              label="Evidence"
              rows={rows}
              pageSize={10}
              empty="Strict mode is on. No member has been caught or revoked."
              columns={[
                { label: 'Member', value: ({ name }) => name },
                { label: 'Kind', value: ({ kind }) => kind, render: ({ kind }) => <Badge tone="bad">{kind}</Badge> },
                { label: 'Details', value: ({ detail }) => detail },
                { label: 'Public key', render: ({ publicKey }) => <span class="mono">{publicKey}</span> },
              ]}
            />
          )
        }}
      </Loaded>
    </Card>
  )
}
