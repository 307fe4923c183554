import type { DemoAction, DemoResponse } from 'hearsay-agent/internal'
import { useState } from 'preact/hooks'
import { Badge, Banner, Card } from '../views/parts.tsx'
import { href } from '../views/route.ts'
import { Table } from '../views/table.tsx'
import { toneOf } from '../views/status.ts'
import { cluster } from './feed.ts'
import { type ApiError, isDemo, request } from './request.ts'
import { type Poll, usePoll } from './use-poll.ts'

type DemoAgent = DemoResponse['agents'][number]

const PROCESS_TONES = { running: 'ok', starting: 'info', paused: 'warn', down: 'bad' } as const
const START_TIMEOUT_MS = 60_000

/**
 * The buttons that kill, pause, resume and restart a member. The buttons appear only if `hearsay up` serves the page.
 */
export function DemoControls({ name }: { readonly name: string }) {
  const demo = useDemo()
  const agent = demo.data?.agents.find((one) => one.name === name)
  return agent === undefined ? null : <Buttons agent={agent} onDone={demo.refresh} />
}

/** Lists the processes of `hearsay up`, with their controls. Renders nothing for an ordinary agent. */
export function DemoPanel() {
  const { data, refresh } = useDemo()
  if (data === undefined) return null
  const status = ({ name }: DemoAgent) => {
    const member = cluster.value?.members.find((one) => one.name === name)
    return member === undefined ? 'unknown' : <Badge tone={toneOf(member.status)}>{member.status}</Badge>
  }
  return (
    <Card title="Demo cluster" description="Kill or pause a process, and watch the others detect it.">
      <Table
        label="Demo agents"
        rows={data.agents}
        rowKey={({ name }) => name}
        pageSize={10}
        columns={[
          { label: 'Agent', render: ({ name }) => <a href={href(['members', name])}>{name}</a> },
          { label: 'Process', render: ({ process }) => <Badge tone={PROCESS_TONES[process]}>{process}</Badge> },
          { label: 'Seen as', render: status },
          { label: 'Actions', render: (agent) => <Buttons agent={agent} onDone={refresh} /> },
        ]}
      />
    </Card>
  )
}

function useDemo(): Poll<DemoResponse> {
  return usePoll<DemoResponse>(isDemo.value ? '/v1/demo' : undefined, 1000)
}

function Buttons({ agent: { name, process }, onDone }: { readonly agent: DemoAgent; readonly onDone: () => void }) {
  const [problem, setProblem] = useState('')
  const act = (action: DemoAction): void =>
    void request(`/v1/demo/${name}/${action}`, { method: 'POST', timeoutMs: START_TIMEOUT_MS })
      .then(
        () => setProblem(''),
        (error: ApiError) => setProblem(error.message),
      )
      .finally(onDone)
  const button = (action: DemoAction, label: string, isEnabled: boolean) => (
    <button
      class={action === 'kill' ? 'danger' : ''}
      aria-label={`${label} ${name}`}
      disabled={!isEnabled}
      onClick={() => act(action)}
    >
      {label}
    </button>
  )
  return (
    <div class="row">
      {button('kill', 'Kill', process === 'running' || process === 'paused')}
      {process === 'paused' ? button('resume', 'Resume', true) : button('pause', 'Pause', process === 'running')}
      {button('restart', 'Restart', process !== 'starting')}
      {button('observe', 'Observe', process === 'running' && cluster.value?.name !== name)}
      {problem !== '' && <Banner tone="bad">{problem}</Banner>}
    </div>
  )
}
