import { computed } from '@preact/signals'
import { describeAction } from 'hearsay-lab/internal'
import { frame, furthestMs, isReady, playing, run, seek, speed, stepBack, stepForward, work } from './state.ts'

const SPEEDS = [0.1, 0.25, 0.5, 1, 2, 5, 10, 50]
/** The scrubber's time range grows in steps of this length. */
const HORIZON_STEP_MS = 30_000

const ICONS = {
  Play: 'M4 2v12l10-6z',
  Pause: 'M3 2h4v12H3zM9 2h4v12H9z',
  'Go to the start': 'M1 3h2v10H1zM9 3v10L3 8zM15 3v10L9 8z',
  'Step back': 'M3 3h2v10H3zM13 3v10L5 8z',
  'Step forward': 'M11 3h2v10h-2zM3 3v10l8-5z',
}

const horizonMs = computed(() => {
  const lastMs = Math.max(furthestMs.value, run.value.actions.at(-1)?.at ?? 0)
  return Math.min(run.value.durationMs, Math.max(1, Math.ceil(lastMs / HORIZON_STEP_MS)) * HORIZON_STEP_MS)
})
const hasEnded = computed(() => (frame.value?.nowMs ?? 0) >= run.value.durationMs)

/** Formats a virtual time, such as "12.500 s". */
export function virtualTime(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`
}

/** The controls of the virtual clock. */
export function Transport() {
  const toggle = (): void => {
    if (hasEnded.value) void seek(0)
    playing.value = !playing.value
  }
  return (
    <fieldset class="row transport" aria-label="Time" disabled={!isReady.value}>
      <IconButton name="Go to the start" onClick={() => void seek(0)} />
      <IconButton name="Step back" onClick={() => void stepBack()} />
      <IconButton name={playing.value ? 'Pause' : 'Play'} class="primary" onClick={toggle} />
      <IconButton name="Step forward" onClick={() => void stepForward()} />
      <select
        aria-label="Speed"
        value={speed.value}
        onChange={({ currentTarget }) => (speed.value = Number(currentTarget.value))}
      >
        {[...new Set([...SPEEDS, speed.value])].map((value) => (
          <option value={value}>{value}×</option>
        ))}
      </select>
      <div class="time-slider">
        <Markers />
        <Position />
      </div>
      {hasEnded.value && <span class="note">The run has ended.</span>}
    </fieldset>
  )
}

function IconButton({ name, ...rest }: { name: keyof typeof ICONS; class?: string; onClick: () => void }) {
  return (
    <button aria-label={name} title={name} {...rest}>
      <svg viewBox="0 0 16 16" width="14" height="14" aria-hidden="true">
        <path d={ICONS[name]} fill="currentColor" />
      </svg>
    </button>
  )
}

/** Marks the run's actions on the timeline. Keyboard users can reach the same actions in the action table. */
function Markers() {
  return (
    <div class="markers" aria-hidden="true">
      {run.value.actions
        .filter(({ at }) => at <= horizonMs.value)
        .map((action) => (
          <i
            class={'node' in action ? 'info' : ['heal', 'restart', 'resume'].includes(action.kind) ? 'ok' : 'bad'}
            style={{ left: `${(100 * action.at) / horizonMs.value}%` }}
            title={`${virtualTime(action.at)}: ${describeAction(action, run.value)}`}
            onClick={() => goTo(action.at)}
          />
        ))}
    </div>
  )
}

function Position() {
  const task = work.value?.task
  const nowMs = task?.kind === 'seek' ? task.toMs : (frame.value?.nowMs ?? 0)
  return (
    <>
      <input
        type="range"
        aria-label="Virtual time"
        aria-valuetext={`${Math.floor(nowMs / 100) / 10} s`}
        max={horizonMs.value}
        step={100}
        value={nowMs}
        onInput={({ currentTarget }) => goTo(currentTarget.valueAsNumber)}
      />
      <span role="timer">{virtualTime(frame.value?.nowMs ?? 0)}</span>
    </>
  )
}

/** Pauses at a virtual time. */
export function goTo(atMs: number): void {
  playing.value = false
  void seek(atMs)
}
