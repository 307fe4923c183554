import { computed } from '@preact/signals'
import {
  type Action,
  LIMITS,
  PROTOCOLS,
  type ProtocolId,
  type Run,
  type Setting,
  type SettingValue,
} from 'hearsay-lab/internal'
import { Card, Field } from '../views/parts.tsx'
import { startRun } from './address.ts'
import { exampleRun } from './examples.ts'
import { NumberField, Slider } from './inputs.tsx'
import { act, isReady, notice, run, snapshot } from './state.ts'

const pastActions = computed(() => run.value.actions.filter(({ at }) => at <= (snapshot.value?.nowMs ?? 0)))
const loss = computed(
  () => pastActions.value.findLast((action) => action.kind === 'loss')?.probability ?? run.value.network.loss,
)
const latencyMs = computed(
  () => pastActions.value.findLast((action) => action.kind === 'latency')?.latencyMs ?? run.value.network.latencyMs,
)

/** Lets the user choose a protocol, and starts an example of that protocol. */
export function ProtocolChooser() {
  return (
    <select
      aria-label="Protocol"
      value={run.value.protocol}
      onChange={({ currentTarget }) => startRun(exampleRun(currentTarget.value as ProtocolId))}
    >
      {Object.entries(PROTOCOLS).map(([id, { label }]) => (
        <option value={id}>{label}</option>
      ))}
    </select>
  )
}

/** The controls that change network conditions during a run. */
export function NetworkControls() {
  return (
    <Card title="Network">
      <fieldset class="fields" aria-label="Network" disabled={!isReady.value}>
        <Slider
          label="Packet loss"
          unit="%"
          min={0}
          max={100}
          step={1}
          value={Math.round(loss.value * 100)}
          onChange={(value) => act({ kind: 'loss', probability: value / 100 })}
        />
        <Slider
          label="Latency"
          unit=" ms"
          min={10}
          max={LIMITS.latencyMs}
          step={10}
          value={latencyMs.value}
          onChange={(value) => act({ kind: 'latency', latencyMs: value })}
        />
      </fieldset>
    </Card>
  )
}

/** The size, seed and settings of the run. */
export function Setup() {
  const { protocol, nodes, seed, settings, network, actions } = run.value
  return (
    <Card title="Setup" description="A change restarts the run with the same actions.">
      <div class="fields">
        <NumberField label="Nodes" min={2} max={PROTOCOLS[protocol].nodes.max} value={nodes} onChange={resize} />
        <NumberField
          label="Seed"
          min={0}
          max={Number.MAX_SAFE_INTEGER}
          value={seed}
          onChange={(value) => change({ seed: value })}
        />
        <NumberField
          label="Zones"
          min={1}
          max={LIMITS.zones}
          value={network.zones}
          onChange={(zones) => change({ network: { ...network, zones } })}
        />
      </div>
      {PROTOCOLS[protocol].settings.map((setting) => (
        <SettingField
          key={`${protocol} ${setting.key}`}
          setting={setting}
          value={settings[setting.key] as SettingValue}
        />
      ))}
      <button disabled={actions.length === 0} onClick={() => change({ actions: [] })}>
        Restart without actions
      </button>
    </Card>
  )
}

function SettingField({ setting, value }: { readonly setting: Setting; readonly value: SettingValue }) {
  const set = (next: SettingValue): void => change({ settings: { ...run.value.settings, [setting.key]: next } })
  if (setting.type === 'number') {
    const { label, unit, min, max, help } = setting
    return (
      <NumberField label={label} unit={unit} min={min} max={max} hint={help} value={value as number} onChange={set} />
    )
  }
  return (
    <Field label={setting.label} hint={setting.help}>
      {setting.type === 'boolean' ? (
        <input type="checkbox" checked={value === true} onChange={({ currentTarget }) => set(currentTarget.checked)} />
      ) : (
        <select value={value as string} onChange={({ currentTarget }) => set(currentTarget.value)}>
          {setting.choices.map((choice) => (
            <option value={choice.value}>{choice.label}</option>
          ))}
        </select>
      )}
    </Field>
  )
}

function change(changes: Partial<Run>): void {
  startRun({ ...run.value, ...changes })
}

function resize(nodes: number): void {
  const before = run.value.actions
  const actions = before.flatMap((action) => limitTo(nodes, action))
  change({ nodes, actions })
  if (JSON.stringify(actions) !== JSON.stringify(before))
    notice.value = 'The nodes that no longer exist were removed from the actions.'
}

/** Restricts an action to the nodes that exist in a cluster of `size` nodes. */
function limitTo(size: number, action: Action): Action[] {
  const exists = (node: number): boolean => node < size
  if ('node' in action) return exists(action.node) ? [action] : []
  if ('nodes' in action) return action.nodes.some(exists) ? [{ ...action, nodes: action.nodes.filter(exists) }] : []
  if (action.kind !== 'partition') return [action]
  const groups = action.groups.map((group) => group.filter(exists)).filter((group) => group.length > 0)
  return [groups.length > 0 ? { ...action, groups } : { at: action.at, kind: 'heal' }]
}
