import { computed } from '@preact/signals'
import { type Command, type Lie, NODE_STATES, nodeName, PROTOCOLS } from 'hearsay-lab/internal'
import { quantity } from '../views/format.ts'
import { Badge, Card, Details } from '../views/parts.tsx'
import { isAlone, moveToSide, reconnect } from './partition.ts'
import { decode, lookOf } from './picture.ts'
import { act, isReady, observer, refusedSelection, run, select, selected, snapshot } from './state.ts'

const SLOW_MS = 500
const LIES: Readonly<Record<Lie, string>> = {
  accuse: 'Lie: accuse peers',
  corrupt: 'Lie: send invalid data',
  withhold: 'Lie: drop messages',
  none: 'Stop lying',
}

const title = computed(() => (refusedSelection.value === undefined ? `Node ${nodeName(selected.value)}` : 'No node'))

/** The actions on the selected node. */
export function NodeControls() {
  return (
    <Card title={title} actions={<Chooser />}>
      <Refusal />
      <Actions />
    </Card>
  )
}

function Chooser() {
  return (
    <input
      type="number"
      aria-label="Selected node"
      required
      min={0}
      max={run.value.nodes - 1}
      value={refusedSelection.value ?? selected.value}
      aria-invalid={refusedSelection.value !== undefined}
      onInput={({ currentTarget: { validity, value, valueAsNumber } }) =>
        validity.valid ? select(valueAsNumber) : (refusedSelection.value = value)
      }
    />
  )
}

function Refusal() {
  const text = refusedSelection.value
  if (text === undefined) return null
  return (
    <p class="refusal" role="alert">
      {text !== '' && `There is no node ${text}. `}Enter a number from 0 to {run.value.nodes - 1}.
    </p>
  )
}

function Actions() {
  const current = snapshot.value
  const node = selected.value
  const protocol = PROTOCOLS[run.value.protocol]
  const state = current && decode(NODE_STATES, current.states, node)
  const isDown = state === 'crashed' || state === 'left'
  const isUp = state === 'up'
  const nodes = [node]
  const isLiar = current?.liars[node] === 1
  const isSlow = current?.slow[node] === 1
  const isCutOff = current !== undefined && isAlone(current.groups, node)
  const count = Math.min(200, Math.floor(protocol.maxMessages / 10))
  const button = (label: string, command: Command, isEnabled: boolean, style?: string) =>
    protocol.actions.includes(command.kind) && (
      <button class={style} disabled={!isEnabled} onClick={() => void act(command)}>
        {label}
      </button>
    )
  const look = current && lookOf(current, node)
  return (
    <fieldset class="stack" aria-label="Node actions" disabled={!isReady.value || refusedSelection.value !== undefined}>
      <div class="row">
        {button('Publish', { kind: 'publish', node }, isUp, 'primary')}
        {button('Write', { kind: 'write', node }, isUp, 'primary')}
        {button(
          isDown ? 'Restart' : 'Crash',
          { kind: isDown ? 'restart' : 'crash', nodes },
          true,
          isDown ? '' : 'danger',
        )}
        {button(state === 'paused' ? 'Resume' : 'Pause node', { kind: isUp ? 'pause' : 'resume', nodes }, !isDown)}
        {button(isSlow ? 'Speed up' : 'Slow down', { kind: 'slow', nodes, delayMs: isSlow ? 0 : SLOW_MS }, !isDown)}
        <button onClick={() => (isCutOff ? reconnect(node) : moveToSide(nodes))}>
          {isCutOff ? 'Reconnect' : 'Cut off'}
        </button>
        {button(`Burst of ${count}`, { kind: 'burst', node, count }, isUp)}
        {button('Leave', { kind: 'leave', nodes }, isUp)}
        {(isLiar ? (['none'] as const) : protocol.lies).map((lie) =>
          button(LIES[lie], { kind: 'liar', nodes, lie }, !isDown),
        )}
      </div>
      <div class="heading">
        <label class="row">
          <input
            type="checkbox"
            checked={observer.value !== undefined}
            onChange={({ currentTarget }) => (observer.value = currentTarget.checked ? node : undefined)}
          />
          See what {nodeName(node)} sees
        </label>
        {look && <Badge tone={look.tone}>{look.label}</Badge>}
      </div>
      {current !== undefined && current.details.length > 0 && (
        <Details
          items={Object.fromEntries(current.details.map(({ label, value, unit }) => [label, quantity(value, unit)]))}
        />
      )}
    </fieldset>
  )
}
