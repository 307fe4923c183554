import type { HealthStatus } from 'hearsay/plugins'
import type { CheckSummary, DnsResponse, ServiceResponse, ServicesResponse } from 'hearsay-agent'
import { useState } from 'preact/hooks'
import { count, number, quantity, shorten } from '../../views/format.ts'
import { Badge, Banner, Card, Empty, Page, Stat, Stats } from '../../views/parts.tsx'
import { href, route } from '../../views/route.ts'
import { type Column, Table } from '../../views/table.tsx'
import { toneOf } from '../../views/status.ts'
import { cluster, usePoll } from '../api.ts'
import { api } from './api-path.ts'
import { Loaded } from './loaded.tsx'

const TONES = { passing: 'ok', warning: 'warn', critical: 'bad' } as const
const STATUSES = ['passing', 'warning', 'critical'] as const
const LABELS = { passing: 'Passing', warning: 'Warning', critical: 'Critical' } as const
const MAX_TAGS = 6

/** The screen that shows all services in the catalog, or a single service. */
export function Services() {
  const [, name] = route.value.path
  return name ? <Service key={name} name={name} /> : <ServiceList />
}

function ServiceList() {
  const poll = usePoll<ServicesResponse>(api('services'), 1000)
  const description = `The catalog of ${cluster.value?.name}. An instance is only as healthy as its node, as in DNS.`
  return (
    <Page title="Services" description={description}>
      <Loaded poll={poll}>
        {({ isReady, services, checks, failingChecks }) => (
          <>
            <Health isReady={isReady} countOf={(status) => services.reduce((sum, one) => sum + one[status], 0)} />
            <Card title={count(services.length, 'service')}>
              <Table
                label="Services"
                rows={services}
                columns={SERVICE_COLUMNS}
                rowKey={({ name }) => name}
                filter
                empty={
                  <>
                    No service is registered. Add one with <code>hearsay service register web --port 8080</code>.
                  </>
                }
              />
            </Card>
            <Card
              title="Failing checks"
              description={
                failingChecks > checks.length
                  ? `The first ${checks.length} of ${count(failingChecks, 'check')}. See all with hearsay checks.`
                  : undefined
              }
            >
              <Table label="Failing checks" rows={checks} columns={CHECK_COLUMNS} empty="All checks are passing." />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Service({ name }: { readonly name: string }) {
  const node = route.value.query.get('node')
  const poll = usePoll<ServiceResponse>(api('service', { name, node }), 1000)
  const description =
    node === null ? `The instances that ${cluster.value?.name} knows.` : `Only the instances on ${node}.`
  const back =
    node === null ? <a href={href(['services'])}>All services</a> : <a href={href(['services', name])}>All instances</a>
  const columns: Column<ServiceResponse['instances'][number]>[] = [
    {
      label: 'Node',
      value: (one) => one.node,
      render: (one) => <a href={href(['services', name], { node: one.node })}>{one.node}</a>,
    },
    { label: 'Instance', value: ({ id }) => id },
    {
      label: 'Health',
      value: ({ status }) => status,
      render: ({ status }) => <Badge tone={toneOf(status, TONES)}>{status}</Badge>,
    },
    { label: 'Address', value: ({ address }) => address, render: ({ address }) => <span class="mono">{address}</span> },
    TAGS_COLUMN,
  ]
  return (
    <Page title={name} description={description} actions={back}>
      <Loaded poll={poll}>
        {({ isReady, instances, dnsName }) => (
          <>
            <Health isReady={isReady} countOf={(status) => instances.filter((one) => one.status === status).length} />
            <Card title="Instances">
              <Table
                label="Instances"
                rows={instances}
                columns={columns}
                filter={instances.length > 10}
                empty="The catalog has no such instance. It may have been deregistered, or its node may have left."
              />
            </Card>
            <Card
              title="Checks"
              description={
                node === null ? 'Select a node under Instances to see the whole output of its checks.' : undefined
              }
            >
              <Table
                label="Checks"
                rows={checksOf(instances)}
                columns={CHECK_COLUMNS.filter(({ label }) => label !== 'Service')}
                filter={instances.length > 10}
                empty="Without an instance, there are no checks."
              />
            </Card>
            <DnsAnswer name={dnsName} />
          </>
        )}
      </Loaded>
    </Page>
  )
}

/**
 * Returns the instances' checks, starting with the least healthy instance. A node's check appears once, even if several
 * instances share it.
 */
function checksOf(instances: ServiceResponse['instances']): CheckSummary[] {
  const sorted = instances.toSorted((a, b) => STATUSES.indexOf(b.status) - STATUSES.indexOf(a.status))
  const all = sorted.flatMap(({ checks }) => checks)
  return [...new Map(all.map((check) => [JSON.stringify([check.node, check.instance, check.id]), check])).values()]
}

function Health({ isReady, countOf }: { isReady: boolean; countOf: (status: HealthStatus) => number }) {
  return (
    <>
      {!isReady && (
        <Banner tone="warn">
          The agent is still waiting for its first copy of the catalog, so this list is incomplete.
        </Banner>
      )}
      <Stats>
        {STATUSES.map((status) => {
          const total = countOf(status)
          return (
            <Stat
              label={LABELS[status]}
              value={number(total)}
              unit={total === 1 ? 'instance' : 'instances'}
              tone={total > 0 ? toneOf(status, TONES) : undefined}
            />
          )
        })}
      </Stats>
    </>
  )
}

function DnsAnswer({ name }: { readonly name: string | null }) {
  const [type, setType] = useState('SRV')
  const poll = usePoll<DnsResponse>(name === null ? undefined : api('dns', { name, type }), 1000)
  if (name === null)
    return (
      <Card title="What DNS would answer">
        <Empty>DNS cannot resolve a service whose name has a dot or more than 63 bytes.</Empty>
      </Card>
    )
  const types = ['SRV', 'A', 'AAAA'].map((one) => (
    <button aria-pressed={one === type} onClick={() => setType(one)}>
      {one}
    </button>
  ))
  const isOff = poll.data?.server === null
  return (
    <Card
      title="What DNS would answer"
      actions={types}
      description={
        <>
          <code>{name}</code> {isOff ? 'if this agent’s DNS server were on.' : poll.data && `at ${poll.data.server}`}
        </>
      }
    >
      <Loaded poll={poll}>
        {({ status, reason, answers, omitted }) => (
          <>
            <Table
              label="DNS answers"
              pageSize={10}
              empty={`${status}: ${reason}`}
              rows={answers.toSorted((a, b) => (a.data < b.data ? -1 : 1))}
              columns={[
                { label: 'Answer', value: ({ data }) => data, render: ({ data }) => <span class="mono">{data}</span> },
                { label: 'Type', value: (one) => one.type },
                { label: 'TTL', numeric: true, render: ({ ttlSeconds }) => quantity(ttlSeconds, 's') },
              ]}
            />
            {omitted.length > 0 && (
              <Table
                label="Instances left out"
                pageSize={10}
                rows={omitted}
                columns={[
                  { label: 'Left out', value: ({ id, node }) => `${id} on ${node}` },
                  { label: 'Reason', value: (one) => one.reason },
                ]}
              />
            )}
          </>
        )}
      </Loaded>
    </Card>
  )
}

const TAGS_COLUMN: Column<{ readonly tags: readonly string[] }> = {
  label: 'Tags',
  value: ({ tags }) => tags.join(' '),
  render: ({ tags }) =>
    tags.length === 0 ? undefined : (
      <span class="row">
        {tags.slice(0, MAX_TAGS).map((tag) => (
          <span class="tag">{shorten(tag, 80)}</span>
        ))}
        {tags.length > MAX_TAGS && <span class="note">and {tags.length - MAX_TAGS} more</span>}
      </span>
    ),
}

const SERVICE_COLUMNS: Column<ServicesResponse['services'][number]>[] = [
  { label: 'Service', value: ({ name }) => name, render: ({ name }) => <a href={href(['services', name])}>{name}</a> },
  {
    label: 'Instances',
    value: ({ passing, warning, critical }) => -(critical + warning / 2) / (passing + warning + critical),
    render: (service) => (
      <span class="row">
        {STATUSES.map(
          (status) =>
            service[status] > 0 && <Badge tone={toneOf(status, TONES)}>{quantity(service[status], status)}</Badge>,
        )}
      </span>
    ),
  },
  TAGS_COLUMN,
]

const CHECK_COLUMNS: Column<CheckSummary>[] = [
  { label: 'Node', value: ({ node }) => node, render: ({ node }) => <a href={href(['members', node])}>{node}</a> },
  {
    label: 'Service',
    value: ({ service }) => service,
    render: ({ service, node }) =>
      service === null ? 'All on this node' : <a href={href(['services', service], { node })}>{service}</a>,
  },
  {
    label: 'Check',
    value: ({ id, name, service }) => (id === 'serfHealth' && service === null ? `Node is alive (${id})` : name),
  },
  {
    label: 'Status',
    value: ({ status, isStale }) => (isStale ? 'stale' : status),
    render: ({ status, isStale }) => (
      <Badge tone={isStale ? 'muted' : toneOf(status, TONES)}>{isStale ? `stale, was ${status}` : status}</Badge>
    ),
  },
  {
    label: 'Output',
    value: ({ output }) => output,
    render: ({ output }) => (output === '' ? undefined : <span class="mono output">{output}</span>),
  },
]
