import { batch, computed, effect, signal } from '@preact/signals'
import { checkRun, type Command, type Frame, type Run, type RunInput } from 'hearsay-lab/internal'
import { DEFAULT_RUN } from './examples.ts'
import type { Result, Task } from './messages.ts'
import { WorkerClient } from './worker-client.ts'

/** How far the simulation may fall behind, in real milliseconds. It does not try to make up for any further delay. */
const MAX_BACKLOG_MS = 500
/** The speed is measured over this much real time. */
const WINDOW_MS = 2000
/** The simulation counts as too slow if it runs below this fraction of the requested speed. */
const TOLERANCE = 0.85

/**
 * Converts real time to a target simulation time, so that the speed does not depend on the frame rate. Create a new
 * pacer after a pause or a jump in simulation time.
 */
class Pacer {
  /** The speed that the simulation actually reaches, if it is too slow for the requested speed. Otherwise undefined. */
  reducedSpeed: number | undefined
  readonly #speed: number
  #dueMs: number
  #lastRealMs: number
  #window: { readonly realMs: number; readonly virtualMs: number }

  /** @param speed - Virtual milliseconds per real millisecond. */
  constructor(speed: number, realMs: number, virtualMs: number) {
    this.#speed = speed
    this.#dueMs = virtualMs
    this.#lastRealMs = realMs
    this.#window = { realMs, virtualMs }
  }

  /**
   * Plans one step of the simulation. Returns the virtual time to advance to (`toMs`), and the real time that the step
   * may take (`budgetMs`).
   */
  tick(realMs: number, virtualMs: number): { readonly toMs: number; readonly budgetMs: number } {
    const elapsedMs = realMs - this.#lastRealMs
    this.#lastRealMs = realMs
    this.#dueMs = Math.min(this.#dueMs + elapsedMs * this.#speed, virtualMs + MAX_BACKLOG_MS * this.#speed)
    if (realMs - this.#window.realMs >= WINDOW_MS) {
      const measured = (virtualMs - this.#window.virtualMs) / (realMs - this.#window.realMs)
      this.reducedSpeed = measured < TOLERANCE * this.#speed ? measured : undefined
      this.#window = { realMs, virtualMs }
    }
    // The budget grows with the frame interval, so that a slow screen does not slow the simulation down.
    return { toMs: this.#dueMs, budgetMs: Math.max(20, 0.75 * Math.min(elapsedMs, MAX_BACKLOG_MS)) }
  }
}

const SNAPSHOT_INTERVAL_MS = 250

/** The current run, including actions that have not happened yet. Change it with {@link load} and {@link act}. */
export const run = signal<Run>(DEFAULT_RUN)
/** The latest frame of the run. Undefined until the run has started. */
export const frame = signal<Frame | undefined>(undefined)
/**
 * A throttled copy of {@link frame}. During playback, it is updated only a few times per second. Use it for text and
 * charts.
 */
export const snapshot = signal<Frame | undefined>(undefined)
/**
 * How each node sees every other node's status, as a square matrix stored row by row. Filled only while {@link
 * wantsMatrix} is set.
 */
export const matrix = signal<Uint8Array | undefined>(undefined)
/** While this is true, {@link matrix} is kept up to date. */
export const wantsMatrix = signal(false)
/** Set it to play or pause. */
export const playing = signal(false)
/** Virtual seconds per real second. */
export const speed = signal(1)
/** The actual simulation speed. Set only while the simulation cannot keep up with {@link speed}. */
export const reducedSpeed = signal<number | undefined>(undefined)
/** The node to which the controls apply. */
export const selected = signal(0)
/** The text in the field of the selected node, while it names no node. The controls then apply to none. */
export const refusedSelection = signal<string | undefined>(undefined)
/** The node whose view of the cluster is shown, if any. */
export const observer = signal<number | undefined>(undefined)
/** The latest virtual time that the run has reached with its current actions. */
export const furthestMs = signal(0)
/** The task in progress: starting the simulation, or seeking to a time. `done` is the completed fraction, if known. */
export const work = signal<{ readonly task: Task; readonly done?: number } | undefined>(undefined)
/** Why the simulation has failed. After a failure, only {@link load} starts a new simulation. */
export const failure = signal<string | undefined>(undefined)
/** A message that explains why a link or an action was rejected. */
export const notice = signal<string | undefined>(undefined)
/** Whether the simulation accepts commands. */
export const isReady = computed(() => frame.value !== undefined && failure.value === undefined)

let client: WorkerClient | undefined
let pacer: Pacer | undefined
let snapshotAt = 0
/** Whether to also save the frame from the worker's current task in `snapshot`. */
let carriesSnapshot = false
/** Maps the end time of each forward step to its start time, so that the step can be undone. */
const steps = new Map<number, number>()

/** Options for {@link load}. */
export interface LoadOptions {
  /** The virtual time to go to. Default: 0. */
  readonly atMs?: number
  /** Whether to start playing once the run is loaded. Default: true, unless the user prefers reduced motion. */
  readonly play?: boolean
}

/** Replaces the run, and resolves when it is ready or cancelled. @throws RangeError if the run is invalid */
export function load(input: RunInput, options: LoadOptions = {}): Promise<void> {
  const { atMs = 0, play = !matchMedia('(prefers-reduced-motion: reduce)').matches } = options
  const next = checkRun(input)
  client?.close()
  steps.clear()
  const created = (client = new WorkerClient({
    viewpoint: (task) => {
      carriesSnapshot = task.kind !== 'advance' || performance.now() - snapshotAt >= SNAPSHOT_INTERVAL_MS
      return { observer: observer.peek(), hasMatrix: carriesSnapshot && wantsMatrix.peek() }
    },
    onTask: (task) => void (work.value = task.kind === 'start' || task.kind === 'seek' ? { task } : undefined),
    onProgress: (done) => void (work.value &&= { ...work.value, done }),
    onResult,
    onError: (message) => stop(`The simulation failed: ${message}.`),
  }))
  return batch(() => {
    run.value = next
    frame.value = snapshot.value = matrix.value = observer.value = failure.value = notice.value = undefined
    furthestMs.value = 0
    refusedSelection.value = undefined
    if (selected.peek() >= next.nodes) selected.value = 0
    playing.value = play
    const started = created.perform({ kind: 'start', run: next })
    return atMs > 0 ? seek(atMs) : started
  })
}

/**
 * Applies a command at the current time, and discards all later actions. If the command is rejected, a {@link notice}
 * is shown.
 */
export function act(command: Command): Promise<void> {
  return perform({ kind: 'act', command })
}

/** Selects a node. If the page is showing the cluster as one node sees it, the selected node becomes the viewpoint. */
export function select(node: number): void {
  selected.value = node
  refusedSelection.value = undefined
  if (observer.peek() !== undefined) observer.value = node
}

/** Jumps to a virtual time. Actions scheduled after that time are kept. */
export function seek(toMs: number): Promise<void> {
  return perform({ kind: 'seek', toMs })
}

/** Pauses, and advances to the next event. */
export function stepForward(): Promise<void> {
  playing.value = false
  return perform({ kind: 'step' })
}

/**
 * Pauses, and undoes the last forward step. If there is no such step, rewinds to the previous log entry or whole
 * second, whichever is nearer.
 */
export function stepBack(): Promise<void> {
  playing.value = false
  const task = work.peek()?.task
  const fromMs = task?.kind === 'seek' ? task.toMs : (frame.peek()?.nowMs ?? 0)
  const entryMs = frame.peek()?.log.findLast(({ atMs }) => atMs < fromMs)?.atMs ?? 0
  return seek(steps.get(fromMs) ?? Math.max(entryMs, (Math.ceil(fromMs / 1000) - 1) * 1000))
}

/** Cancels the {@link work} in progress, and pauses. */
export function cancel(): void {
  playing.value = false
  if (work.peek()?.task.kind === 'start') stop('The start was cancelled. Fewer nodes start sooner.')
  else client?.cancelSeeks()
}

function perform(task: Task): Promise<void> {
  return client?.perform(task) ?? Promise.resolve()
}

function stop(reason: string): void {
  client?.close()
  batch(() => {
    failure.value = reason
    playing.value = false
    work.value = undefined
  })
}

function onResult(task: Task, result: Result): void {
  const { nowMs } = result.frame
  const beforeMs = frame.peek()?.nowMs ?? 0
  if (task.kind === 'step' && nowMs > beforeMs) steps.set(nowMs, beforeMs)
  if (task.kind === 'start' || task.kind === 'seek') pacer = undefined
  batch(() => {
    work.value = undefined
    frame.value = result.frame
    furthestMs.value = result.run === undefined ? Math.max(furthestMs.peek(), nowMs) : nowMs
    run.value = result.run ?? run.peek()
    if (task.kind === 'act') notice.value = result.rejection && `The action was not applied. ${result.rejection}.`
    if (nowMs >= run.peek().durationMs) playing.value = false
    if (!carriesSnapshot) return
    snapshot.value = result.frame
    matrix.value = result.matrix
    snapshotAt = performance.now()
  })
}

const isVisible = signal(!document.hidden)
document.addEventListener('visibilitychange', () => void (isVisible.value = !document.hidden))

// The only clock: each animation frame asks the worker for the virtual time that is due, unless the worker is busy.
effect(() => {
  pacer = reducedSpeed.value = undefined
  if (!playing.value || !isVisible.value || failure.value !== undefined) return
  const rate = speed.value
  let handle = requestAnimationFrame(function tick(realMs) {
    handle = requestAnimationFrame(tick)
    const nowMs = frame.peek()?.nowMs
    if (nowMs === undefined || work.peek() !== undefined) return
    pacer ??= new Pacer(rate, realMs, nowMs)
    const due = pacer.tick(realMs, nowMs)
    reducedSpeed.value = pacer.reducedSpeed
    if (client?.isIdle === true) void perform({ kind: 'advance', ...due })
  })
  return () => cancelAnimationFrame(handle)
})

// A pause or a new viewpoint needs a fresh snapshot.
for (const source of [playing, observer, wantsMatrix]) {
  source.subscribe(() => {
    if (frame.peek() !== undefined) void perform({ kind: 'look' })
  })
}
