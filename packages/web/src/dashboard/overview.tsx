import type { LatestDoctorResponse, MemberTransition, ServicesResponse } from 'hearsay-agent'
import { Chart } from '../views/chart.tsx'
import { count, duration, number, shorten, timeOfDay } from '../views/format.ts'
import { Banner, Card, Empty, Page, Stat, Stats, Timeline } from '../views/parts.tsx'
import { href } from '../views/route.ts'
import { lookUp, type Tone } from '../views/status.ts'
import { type Cluster, cluster, usePoll } from './api.ts'
import { list } from './banners.tsx'
import { DemoPanel } from './demo-controls.tsx'
import { DOCTOR_PATH, DoctorBanners, DoctorCard } from './doctor.tsx'
import { isStale } from './feed.ts'
import { VotersCard } from './voters.tsx'

const EVENTS: Readonly<Record<MemberTransition['type'], readonly [Tone, string]>> = {
  join: ['ok', 'joined'],
  suspect: ['warn', 'became suspect'],
  refute: ['ok', 'refuted the suspicion'],
  fail: ['bad', 'failed'],
  leave: ['muted', 'left'],
  reap: ['muted', 'was removed from the list'],
}

/** The first screen: the state of the cluster at a glance. */
export function Overview() {
  const doctor = usePoll<LatestDoctorResponse>(DOCTOR_PATH, 2000)
  const services = usePoll<ServicesResponse>('/v1/hearsay/services', 2000).data?.services
  if (cluster.value === undefined) return null
  const { name, address, version, uptimeMs, counts, transitions, traffic } = cluster.value
  const members = (label: string, value: number, tone: Tone | undefined) => (
    <Stat
      label={label}
      value={number(value)}
      unit={value === 1 ? 'member' : 'members'}
      tone={value > 0 ? tone : undefined}
    />
  )
  const uptime = duration(uptimeMs - (uptimeMs % 1000))
  return (
    <Page
      title="Overview"
      description={`${isStale.value ? 'At the last update: ' : ''}${describeHealth(cluster.value)}`}
    >
      <DoctorBanners checks={doctor.data?.checks ?? []} />
      <ServicesBanner services={services} />
      <Stats>
        {members('Alive', counts.alive, 'ok')}
        {members('Suspect', counts.suspect, 'warn')}
        {members('Failed', counts.failed, 'bad')}
        {members('Leaving or left', counts.leaving + counts.left, undefined)}
        <Stat
          label="Services"
          value={number(services?.length ?? Number.NaN)}
          unit={services?.length === 1 ? 'service' : 'services'}
        />
        <Stat label="Agent uptime" value={uptime} />
      </Stats>
      <DemoPanel />
      <VotersCard voters={doctor.data?.voters ?? []} record={doctor.data?.record ?? null} />
      <div class="columns">
        <DoctorCard poll={doctor} />
        <Card title="Recent member events" description={`As ${name} saw them, newest first.`}>
          {transitions.length === 0 ? (
            <Empty title="No events yet">
              Run <code>hearsay join ADDRESS</code> to connect this agent to others.
            </Empty>
          ) : (
            <Timeline label="Recent member events" entries={transitions.map(toEntry)} />
          )}
        </Card>
      </div>
      <div class="columns">
        <Traffic title="Bandwidth" unit="bytes/s" counter="bytes" samples={traffic} />
        <Traffic title="Packets" unit="packets/s" counter="packets" samples={traffic} />
      </div>
      <p class="note observer">
        This is the view of {name} at {address}, which runs hearsay {version}.
      </p>
    </Page>
  )
}

function ServicesBanner({ services = [] }: { readonly services: ServicesResponse['services'] | undefined }) {
  const failing = services.filter(({ warning, critical }) => warning + critical > 0)
  if (failing.length === 0) return null
  return (
    <Banner tone={failing.some(({ critical }) => critical > 0) ? 'bad' : 'warn'} title="Health checks are failing.">
      They affect {list(failing.map(({ name }) => shorten(name, 40)))}. <a href={href(['services'])}>See the checks</a>.
    </Banner>
  )
}

function describeHealth({ counts, partition }: Cluster): string {
  const { alive, suspect, failed, leaving: _leaving, left: _left, ...unknown } = counts
  const others = Object.entries<number>({ suspect, ...unknown }).filter(([, size]) => size > 0)
  const total = others.reduce((sum, [, size]) => sum + size, alive + failed)
  const forming = partition?.quorumStatus === 'forming' ? ' The cluster is still forming.' : ''
  if (total === 1 && alive === 1) return `This agent is the only live member.${forming}`
  if (alive === total) return `All ${count(total, 'member')} are alive.${forming}`
  const problems = [
    ...(failed > 0 ? [`${number(failed)} ${failed === 1 ? 'has' : 'have'} failed`] : []),
    ...others.map(([status, size]) => `${number(size)} ${size === 1 ? 'is' : 'are'} ${status}`),
  ]
  return `Of ${count(total, 'member')}, ${problems.join(' and ')}.${forming}`
}

function toEntry({ sequence, at, type, name }: MemberTransition) {
  const [tone, text] = lookUp(EVENTS, type) ?? (['violet', type ?? 'changed'] as const)
  const member = type === 'reap' ? name : <a href={href(['members', name])}>{name}</a>
  return { key: sequence, time: timeOfDay(at), tone, text: [member, ` ${text}`] }
}

/** The number of polls over which traffic rates are averaged. Gossip comes in bursts, so a single poll is noisy. */
const RATE_SAMPLES = 3

function Traffic(props: { title: string; unit: string; counter: 'bytes' | 'packets'; samples: Cluster['traffic'] }) {
  const { title, unit, counter, samples } = props
  const later = samples.slice(1)
  const series = (['Sent', 'Received'] as const).map((label) => ({
    label,
    values: later.map((sample, i) => {
      const earlier = samples[Math.max(0, i + 1 - RATE_SAMPLES)] ?? sample
      const elapsedMs = sample.uptimeMs - earlier.uptimeMs
      return elapsedMs > 0 ? (1000 * (sample[`${counter}${label}`] - earlier[`${counter}${label}`])) / elapsedMs : null
    }),
  }))
  return (
    <Card title={title} description="The observing node’s traffic while this page was open.">
      <Chart
        label={title}
        x={{ label: 'Time', unit: 'time', values: later.map(({ at }) => at) }}
        unit={unit}
        series={series}
      />
    </Card>
  )
}
