import { type PointRange, pointAt, type SweepPlan, type SweepPoint } from '../plan/sweep-plan.ts'
import type { Backend, BatchResult } from './backend.ts'
import { BatchSizer } from './batch-sizer.ts'
import { resultLine } from './result-line.ts'

/**
 * The maximum number of points that have been dispatched but not yet written to the result file. The limit keeps
 * buffered results below about 30 MB.
 */
const MAX_AHEAD = 50_000

/** Options of an {@link OrderedRun}. */
export interface OrderedRunOptions {
  readonly backend: Backend
  readonly signal: AbortSignal
  /** Receives the result lines for the sweep's points, in order. `points` says how many points the lines cover. */
  write(lines: string, points: number): void
}

/**
 * Measures a range of points on a backend. Writes the results in order, even if batches complete out of order. Stops
 * dispatching batches while too many results are waiting for a slow point.
 */
export class OrderedRun {
  readonly #plan: SweepPlan
  readonly #range: PointRange
  readonly #options: OrderedRunOptions
  readonly #sizer: BatchSizer
  /** Buffered lines, one entry per batch. The key is the index of the batch's first point. */
  readonly #waiting = new Map<number, { readonly lines: string; readonly points: number }>()
  #next: number
  #written: number
  #inFlight = 0
  #isFinished = false
  #failure: { readonly error: unknown } | undefined
  #wake: () => void = () => {}

  constructor(plan: SweepPlan, range: PointRange, options: OrderedRunOptions) {
    this.#plan = plan
    this.#range = range
    this.#options = options
    this.#sizer = new BatchSizer(options.backend.batchMs)
    this.#next = range.from
    this.#written = range.from
  }

  /**
   * Resolves when all points are written or the signal aborts. Nothing is written afterwards, even if more batches
   * complete.
   *
   * @throws The backend's error if a batch fails.
   */
  async run(): Promise<void> {
    const { signal } = this.#options
    const onAbort = (): void => this.#wake()
    signal.addEventListener('abort', onAbort)
    try {
      while (this.#written < this.#range.to && !signal.aborted) {
        if (this.#failure !== undefined) throw this.#failure.error
        const woken = new Promise<void>((resolve) => (this.#wake = resolve))
        this.#dispatch()
        await woken
      }
    } finally {
      this.#isFinished = true
      signal.removeEventListener('abort', onAbort)
    }
  }

  #dispatch(): void {
    const { backend } = this.#options
    while (this.#inFlight < backend.maxInFlight && this.#next < this.#range.to) {
      const room = MAX_AHEAD - (this.#next - this.#written)
      const size = Math.min(this.#sizer.size, this.#range.to - this.#next, room)
      if (size <= 0) return
      const from = this.#next
      const points = Array.from({ length: size }, (_, i) => pointAt(this.#plan, from + i))
      this.#next += size
      this.#inFlight++
      void this.#measure(points)
    }
  }

  async #measure(points: readonly SweepPoint[]): Promise<void> {
    try {
      const measured = await this.#options.backend.measure(this.#plan.task, points)
      this.#sizer.record(points.length, measured.ms)
      this.#keep(points, measured)
      this.#flush()
    } catch (error) {
      this.#failure ??= { error }
    }
    this.#inFlight--
    this.#wake()
  }

  #keep(points: readonly SweepPoint[], { results }: BatchResult): void {
    if (results.length !== points.length) throw new Error(`expected ${points.length} results, got ${results.length}`)
    const lines = points.map((point, i) => resultLine(this.#plan.task, point, results[i] ?? {}))
    this.#waiting.set((points[0] as SweepPoint).index, { lines: lines.join(''), points: points.length })
  }

  /**
   * Writes the buffered lines that are next in order. It writes nothing after the run has ended, because the file
   * descriptor may have been closed and reused.
   */
  #flush(): void {
    if (this.#isFinished || this.#options.signal.aborted) return
    for (let ready = this.#waiting.get(this.#written); ready !== undefined; ready = this.#waiting.get(this.#written)) {
      this.#waiting.delete(this.#written)
      this.#options.write(ready.lines, ready.points)
      this.#written += ready.points
    }
  }
}
