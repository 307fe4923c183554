import type { LatestDoctorResponse } from 'hearsay-agent'
import { duration } from '../views/format.ts'
import { Badge, Card } from '../views/parts.tsx'
import { type Column, Table } from '../views/table.tsx'

type Voter = LatestDoctorResponse['voters'][number]
type WitnessRecord = LatestDoctorResponse['record']

const COLUMNS: readonly Column<Voter>[] = [
  { label: 'Voter', value: ({ name }) => name },
  { label: 'Host', value: ({ host }) => host },
  {
    label: 'State',
    render: ({ isLive }) => <Badge tone={isLive ? 'ok' : 'bad'}>{isLive ? 'live' : 'missing'}</Badge>,
  },
  { label: 'Role', value: roleOf },
  {
    label: 'If it is lost',
    value: ({ isLive, isCritical }) => (isCritical ? 'maps and singletons stop' : isLive ? 'no change' : ''),
  },
]

function roleOf({ isRecord, isWitness, breaksTies }: Voter): string {
  if (isRecord) return 'witness record'
  if (isWitness) return 'witness'
  return breaksTies ? 'breaks ties' : 'voter'
}

function RecordNote({ name, isVoter, lastContactMs }: NonNullable<WitnessRecord>) {
  return (
    <p class="note">
      The record <code>{name}</code> {isVoter ? 'votes' : 'does not vote now'}. Last contact:{' '}
      {lastContactMs === null ? 'never' : `${duration(Math.round(lastContactMs / 1000) * 1000)} before the last check`}.
    </p>
  )
}

/** Shows the voters, as of the last run of the diagnostics. Renders nothing if no member needs a quorum. */
export function VotersCard({ voters, record }: { readonly voters: readonly Voter[]; readonly record: WitnessRecord }) {
  if (voters.length === 0) return null
  const isPair = voters.length === 2 && voters[0]?.host !== voters[1]?.host
  return (
    <Card title="Voters" description="Maps and singletons serve only on the side that has a quorum of these voters.">
      <Table label="Voters" rows={voters} columns={COLUMNS} />
      {record !== null && <RecordNote {...record} />}
      {isPair && record === null && (
        <p class="note">
          To survive the loss of either machine, set <code>HEARSAY_WITNESS</code> to <code>kubernetes</code> or to the
          URL of your PostgreSQL, or start <code>hearsay witness</code> on a third machine.
        </p>
      )}
    </Card>
  )
}
