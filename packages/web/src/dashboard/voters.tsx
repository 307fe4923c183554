import type { LatestDoctorResponse } from 'hearsay-agent'
import { Badge, Card } from '../views/parts.tsx'
import { type Column, Table } from '../views/table.tsx'

type Voter = LatestDoctorResponse['voters'][number]

const COLUMNS: readonly Column<Voter>[] = [
  { label: 'Voter', value: ({ name }) => name },
  { label: 'Host', value: ({ host }) => host },
  {
    label: 'State',
    render: ({ isLive }) => <Badge tone={isLive ? 'ok' : 'bad'}>{isLive ? 'live' : 'missing'}</Badge>,
  },
  {
    label: 'Role',
    value: ({ isWitness, breaksTies }) => (isWitness ? 'witness' : breaksTies ? 'breaks ties' : 'voter'),
  },
  {
    label: 'If it is lost',
    value: ({ isLive, isCritical }) => (isCritical ? 'maps and singletons stop' : isLive ? 'no change' : ''),
  },
]

/** Shows the machines that vote, as of the last run of the diagnostics. Renders nothing if no member needs a quorum. */
export function VotersCard({ voters }: { readonly voters: readonly Voter[] }) {
  if (voters.length === 0) return null
  return (
    <Card title="Voters" description="Maps and singletons serve only on the side that has a quorum of these machines.">
      <Table label="Voters" rows={voters} columns={COLUMNS} />
      {voters.length === 2 && voters[0]?.host !== voters[1]?.host && (
        <p class="note">
          To survive the loss of either machine, start <code>hearsay witness</code> on a third one.
        </p>
      )}
    </Card>
  )
}
