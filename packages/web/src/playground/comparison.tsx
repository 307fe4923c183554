import { signal } from '@preact/signals'
import { type Frame, PROTOCOLS, type Run } from 'hearsay-lab/internal'
import { number, percent } from '../views/format.ts'
import { Card } from '../views/parts.tsx'
import { route } from '../views/route.ts'
import { Table } from '../views/table.tsx'
import { run, snapshot } from './state.ts'
import { detection, progress } from './tour/observers.ts'

/** The latest result of one setup. */
interface Outcome {
  /** Identifies the protocol and the setup. */
  readonly id: string
  readonly protocol: string
  /** One text for each setting, such as "Mode: Push". */
  readonly setup: readonly string[]
  readonly text: string
  readonly isFinal: boolean
}

const MAX_OUTCOMES = 20

const outcomes = signal<readonly Outcome[]>([])

snapshot.subscribe((frame) => {
  if (frame !== undefined && route.peek().path[0] !== 'tour') record(frame, run.peek())
})

/** The results of the setups that the user has tried with this protocol, once there are two. */
export function Comparison() {
  const rows = outcomes.value.filter(({ protocol }) => protocol === run.value.protocol)
  if (rows.length < 2) return null
  const differences = ({ setup }: Outcome): string =>
    setup.filter((text, i) => rows.some((other) => other.setup[i] !== text)).join(' · ')
  return (
    <Card title="Setups compared" description="The latest result of each setup that you have tried.">
      <Table
        label="Setups compared"
        rows={rows}
        rowKey={({ id }) => id}
        columns={[
          { label: 'Setup', render: differences },
          { label: 'Result', render: ({ text, isFinal }) => (isFinal ? text : `So far: ${text}`) },
        ]}
      />
    </Card>
  )
}

/** A message that is still spreading does not replace the result of an earlier message. */
function record(frame: Frame, current: Run): void {
  const { protocol } = current
  const hasMessages = PROTOCOLS[protocol].actions.includes('burst')
  const result = hasMessages ? progress(frame, current) : { text: detection(frame), isFinal: true }
  const setup = describeSetup(current)
  const id = [protocol, ...setup].join()
  const all = outcomes.peek()
  const old = all.find((outcome) => outcome.id === id)
  if (result === undefined || (old?.isFinal === true && (!result.isFinal || result.text === old.text))) return
  const outcome = { id, protocol, setup, ...result }
  outcomes.value = old === undefined ? [...all, outcome].slice(-MAX_OUTCOMES) : all.with(all.indexOf(old), outcome)
}

function describeSetup({ protocol, nodes, seed, network, settings }: Run): string[] {
  const values = PROTOCOLS[protocol].settings.map((setting) => {
    const value = settings[setting.key]
    if (setting.type === 'boolean') return `${setting.label}: ${value === true ? 'on' : 'off'}`
    if (setting.type === 'number') return `${setting.label}: ${value} ${setting.unit}`.trim()
    return `${setting.label}: ${setting.choices.find((choice) => choice.value === value)?.label}`
  })
  return [
    ...values,
    `Nodes: ${number(nodes)}`,
    `Seed: ${seed}`,
    `Zones: ${network.zones}`,
    `Latency: ${network.latencyMs} ms`,
    `Latency between zones: ${network.zoneLatencyMs} ms`,
    `Packet loss: ${percent(network.loss)}`,
  ]
}
