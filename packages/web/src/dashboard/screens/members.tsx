import type { Member } from 'hearsay'
import type { ProbesResponse } from 'hearsay-agent'
import { duration, number } from '../../views/format.ts'
import { Card, Page } from '../../views/parts.tsx'
import { navigate, route } from '../../views/route.ts'
import { STATUS_TONES } from '../../views/status.ts'
import { type Column, Table } from '../../views/table.tsx'
import { type Cluster, cluster, usePoll } from '../api.ts'
import { MemberPage } from './member-page.tsx'
import { MEMBER_COLUMNS, Tags, tagsOf } from './member-parts.tsx'

/** Shows the member list at `#/members`, or a single member at `#/members/NAME`. */
export function Members() {
  const [, name = ''] = route.value.path
  return name === '' ? <MemberList /> : <MemberPage key={name} name={name} />
}

function MemberList() {
  const { members, name: observer } = cluster.value as Cluster
  const wanted = route.value.query.get('status')
  const { data } = usePoll<ProbesResponse>('/v1/hearsay/probes', members.length > 100 ? 10_000 : 2000)
  const acks = new Map(data?.members?.map(({ name, lastAck }) => [name, lastAck]))
  const rttOf = ({ name, status }: Member): number | undefined =>
    status === 'failed' || status === 'left' ? undefined : acks.get(name)?.rttMs
  const columns: Column<Member>[] = [
    ...MEMBER_COLUMNS,
    {
      label: 'Round trip',
      numeric: true,
      value: rttOf,
      render: (member) => {
        const rttMs = rttOf(member)
        return rttMs === undefined ? undefined : duration(rttMs)
      },
    },
    {
      label: 'Tags',
      value: (member) => tagsOf(member).join(' '),
      render: (member) => <Tags tags={tagsOf(member)} maxLength={40} />,
    },
  ]
  const withStatus = (status: string | null): readonly Member[] =>
    status === null ? members : members.filter((member) => member.status === status)
  const filters = [null, ...new Set([...Object.keys(STATUS_TONES), ...members.map(({ status }) => status)])]
    .filter((status) => status === wanted || withStatus(status).length > 0)
    .map((status) => (
      <button
        key={status}
        aria-pressed={status === wanted}
        onClick={() => navigate(['members'], status === null ? {} : { status })}
      >
        {status ?? 'all'} ({number(withStatus(status).length)})
      </button>
    ))
  return (
    <Page
      title="Members"
      description={`The member list of ${observer}. A round trip is its last acknowledged probe of that member.`}
      actions={filters}
    >
      <Card>
        <Table
          label="Members"
          filter
          rows={withStatus(wanted)}
          rowKey={({ name }) => name}
          columns={columns}
          empty="No member has this status now. Choose another status above."
        />
      </Card>
    </Page>
  )
}
