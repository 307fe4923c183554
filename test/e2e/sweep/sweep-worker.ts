import { TestProcess } from '../../support/child-process.ts'
import { HEARSAY_LAB } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'

interface Step {
  readonly type: string
  readonly points: number
}

/** A single-threaded `sweep worker` process. */
export class SweepWorker {
  readonly process: TestProcess
  /** The number of points that it has measured. */
  done = 0
  #isReady = false
  #onJobStarted: (points: number) => void = () => {}

  constructor(url: string) {
    const args = [HEARSAY_LAB, 'sweep', 'worker', '--queue', url, '--workers', '1', '--json']
    this.process = new TestProcess(process.execPath, args, {}, (line) => this.#onLine(line))
  }

  async ready(): Promise<this> {
    await waitUntil('a worker is ready', () => this.#isReady, { seen: () => this.process.output.slice(-500) })
    return this
  }

  /** Sets the listener that receives the size of each job as it starts. */
  onJobStarted(listener: (points: number) => void): void {
    this.#onJobStarted = listener
  }

  #onLine(line: string): void {
    if (!line.startsWith('{')) return
    const step = JSON.parse(line) as Step
    if (step.type === 'ready') this.#isReady = true
    if (step.type === 'done') this.done += step.points
    if (step.type === 'started') this.#onJobStarted(step.points)
  }
}

/**
 * Resolves with the first worker that starts a job after all workers together have measured `points` points.
 *
 * @param finished - Settles when the sweep ends, in which case the result is `undefined`.
 * @param minPoints - The minimum job size. Small jobs finish too quickly, but a slow machine gets no larger ones.
 */
export function firstInJob<W extends Pick<SweepWorker, 'done' | 'onJobStarted'>>(
  workers: readonly W[],
  points: number,
  finished: Promise<unknown>,
  minPoints = 2,
): Promise<W | undefined> {
  const measured = (): number => workers.reduce((sum, { done }) => sum + done, 0)
  return new Promise((resolve) => {
    for (const worker of workers) {
      worker.onJobStarted((inJob) => {
        if (inJob >= minPoints && measured() >= points) resolve(worker)
      })
    }
    const end = (): void => resolve(undefined)
    finished.then(end, end)
  })
}
