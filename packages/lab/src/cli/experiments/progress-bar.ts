import type { RunProgress } from '../../experiments/index.ts'
import { terminalSize } from '../../../../agent/src/cli/output/terminal-size.ts'
import { progressLine } from './progress-line.ts'

/** Redrawing more often than eyes can follow would only cost time. */
const REDRAW_MS = 100
const CLEAR_LINE = '\r\u001b[2K'

/** Where a progress bar is drawn: standard error, in practice. */
export interface ProgressScreen {
  readonly isTTY: boolean
  readonly columns: number
  write(text: string): unknown
}

/** Shows how far a run is, in one line that replaces itself; says nothing where there is no terminal. */
export class ProgressBar implements Disposable {
  readonly #screen: ProgressScreen
  /** What is under way, by its place in the list. */
  readonly #running = new Map<number, RunProgress>()
  #drawnAt = Number.NEGATIVE_INFINITY

  constructor(screen: ProgressScreen = process.stderr) {
    this.#screen = screen
  }

  /** Of several that are under way the first is shown. */
  show(progress: RunProgress): void {
    if (progress.done < 1) this.#running.set(progress.index, progress)
    else this.#running.delete(progress.index)
    const first = this.#running.get(Math.min(...this.#running.keys()))
    if (first !== undefined) this.#draw(first)
  }

  #draw(progress: RunProgress): void {
    const now = performance.now()
    if (!this.#screen.isTTY || now - this.#drawnAt < REDRAW_MS) return
    this.#drawnAt = now
    const width = terminalSize(this.#screen).columns
    this.#screen.write(CLEAR_LINE + progressLine(progress).slice(0, width - 1)) // a full line would wrap
  }

  /** Takes the bar away: what comes after it needs the place. */
  [Symbol.dispose](): void {
    if (this.#screen.isTTY) this.#screen.write(CLEAR_LINE)
  }
}
