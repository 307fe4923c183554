/** The maximum number of points per batch. It keeps messages small, and limits the work wasted if a batch is lost. */
export const MAX_BATCH_POINTS = 100
/** The weight of the latest batch in the moving average. A low weight smooths out differences between sweep points. */
const WEIGHT = 0.2

/** Chooses batch sizes so that a batch takes about the target duration. */
export class BatchSizer {
  readonly #batchMs: number
  #pointMs: number | undefined

  constructor(batchMs: number) {
    this.#batchMs = batchMs
  }

  /** The size of the next batch: 1 until a batch has been timed. */
  get size(): number {
    if (this.#pointMs === undefined) return 1
    const targetSize = Math.ceil(this.#batchMs / Math.max(this.#pointMs, 1e-6))
    return Math.min(MAX_BATCH_POINTS, Math.max(1, targetSize))
  }

  /** Records how long a batch took. */
  record(points: number, ms: number): void {
    const pointMs = ms / points
    this.#pointMs = this.#pointMs === undefined ? pointMs : this.#pointMs + WEIGHT * (pointMs - this.#pointMs)
  }
}
