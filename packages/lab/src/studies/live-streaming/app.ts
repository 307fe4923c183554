import type { Gauge, HearsayNode } from 'hearsay'

/** The bitrates of the quality levels, from 240p to 2160p. */
export const BITRATES_KBPS: readonly number[] = [200, 500, 1200, 2500, 5000, 12_000]
/** After lowering its quality level, a player waits this many segments before it may raise the level. */
export const HOLD_SEGMENTS = 8
/** The number of recent downloads from which a player estimates its throughput. */
const WINDOW_SEGMENTS = 5
/** The minimum number of reports needed to estimate a cell's throughput. */
const MIN_REPORTS = 4

/** Returns the highest quality level that fits in `kbps`, or the lowest level if none fits. */
export function levelFor(kbps: number): number {
  return Math.max(
    0,
    BITRATES_KBPS.findLastIndex((bitrate) => bitrate <= kbps),
  )
}

/** Moves a viewer's node to a radio cell. The node's gauges then report to that cell. */
export function enterCell(node: HearsayNode, cell: string): void {
  node.setTags({ ...node.tags, cell })
}

/** Opens a gauge that is shared only among the viewers in one cell. */
export function openCellGauge(node: HearsayNode, name = 'throughput-kbps'): Gauge {
  return node.aggregate(name, { by: 'tag:cell' })
}

/** Options for {@link BitrateController}. */
export interface ControllerOptions {
  /** The fraction of the estimated throughput to use. Default: 0.9. */
  readonly safety?: number
  /** The cell's throughput gauge, from {@link openCellGauge}. Without it, the player uses only its own measurements. */
  readonly cell?: Gauge
}

/**
 * Chooses the quality level of each video segment. The choice depends on the player's throughput, on how full the
 * player's buffer is, and on the throughput that players in the same radio cell report.
 *
 * A player that downloads while other players pause overestimates its fair share of the cell's bandwidth (Akhshabi et
 * al., NOSSDAV 2012). The controller therefore also computes a level from the upper quartile of the reported
 * throughputs. If that level is lower than the player's own choice, the controller steps down one level. False reports
 * can thus never raise the quality, and can lower the quality by only one level.
 *
 * @example
 * import { BitrateController, enterCell, openCellGauge } from './app.ts'
 * enterCell(node, '404-45-1021')
 * const controller = new BitrateController({ cell: openCellGauge(node) })
 * controller.record(3200) // the throughput of a download, in kbit/s
 * const level = controller.choose(0.5) // for a buffer that is half full
 */
export class BitrateController {
  readonly #safety: number
  readonly #cell: Gauge | undefined
  readonly #samples: number[] = []
  readonly #targets: number[] = []

  constructor({ safety = 0.9, cell }: ControllerOptions = {}) {
    this.#safety = safety
    this.#cell = cell
    cell?.set(() => this.throughputKbps)
  }

  /**
   * The estimated throughput, or undefined before the first download. The estimate is the harmonic mean over recent
   * downloads. It never exceeds the throughput of the latest download.
   */
  get throughputKbps(): number | undefined {
    const last = this.#samples.at(-1)
    if (last === undefined) return undefined
    return Math.min(last, this.#samples.length / this.#samples.reduce((sum, kbps) => sum + 1 / kbps, 0))
  }

  /** Records the throughput of a completed download. */
  record(kbps: number): void {
    if (this.#samples.push(kbps) > WINDOW_SEGMENTS) this.#samples.shift()
  }

  /**
   * Returns the level of the next segment, as an index into {@link BITRATES_KBPS}.
   *
   * @param bufferFill - How full the buffer is, from 0 to 1. Below 0.5, the player chooses a lower bitrate than its
   *   throughput allows.
   */
  choose(bufferFill: number): number {
    const measured = this.throughputKbps
    if (measured === undefined) return 0
    const margin = this.#safety * Math.min(1, Math.max(0.5, 2 * bufferFill))
    const own = levelFor(margin * measured)
    const reports = this.#cell?.latest
    const hasQuorum = reports !== undefined && Math.round(reports.contributors.value) >= MIN_REPORTS
    const isAboveCell = hasQuorum && levelFor(margin * reports.quantile(0.75)) < own
    // The minimum over a window steps down at once and up late. That breaks the loop in which all viewers step down,
    // find the cell idle, and step up together.
    if (this.#targets.push(isAboveCell ? own - 1 : own) > HOLD_SEGMENTS) this.#targets.shift()
    return Math.min(...this.#targets)
  }
}
