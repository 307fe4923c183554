import { checkRun } from './check-run.ts'
import type { Frame, LogEntry } from './frame.ts'
import type { Command, Run, RunInput } from './run.ts'
import { Simulator } from './simulator.ts'

/** Options for {@link Playground.seek}. */
export interface SeekOptions {
  readonly signal?: AbortSignal | undefined
  /** Receives the completed fraction, from 0 to 1. */
  readonly onProgress?: ((done: number) => void) | undefined
}

/** How long a seek may run before it yields to other tasks, in real milliseconds. */
const SEEK_SLICE_MS = 40

/**
 * An interactive simulation. The trace hash depends only on {@link run} and {@link nowMs}. Concurrent calls take effect
 * one after the other.
 *
 * @example
 * import { Playground } from './playground.ts'
 *
 * const playground = await Playground.start({ protocol: 'rumor', nodes: 1000 })
 * await playground.act({ kind: 'publish', node: 0 })
 * await playground.advance(20_000)
 * const { curves, traceHash } = playground.frame()
 */
export class Playground {
  #run: Run
  #simulator: Simulator
  #queue: Promise<unknown> = Promise.resolve()

  /** Starts a run, and applies the actions that are scheduled for time 0. @throws RangeError if the run is invalid */
  static async start(input: RunInput): Promise<Playground> {
    const run = checkRun(input)
    const playground = new Playground(run, await Simulator.start(run))
    await playground.advance(0)
    return playground
  }

  private constructor(run: Run, simulator: Simulator) {
    this.#run = run
    this.#simulator = simulator
  }

  /** The settings and actions of this run, with defaults filled in. Includes the actions added by {@link act}. */
  get run(): Run {
    return this.#run
  }

  /** The virtual time in whole milliseconds. All actions up to and including this time have been applied. */
  get nowMs(): number {
    return this.#simulator.scene.now
  }

  /** Everything that has happened so far. A frame has only the latest entries. */
  get log(): readonly LogEntry[] {
    return this.#simulator.scene.log.entries
  }

  get traceHash(): string {
    return this.#simulator.model.sim.traceHash
  }

  /**
   * Advances the run to the virtual time `toMs`, rounded down to a whole millisecond. Never goes past the end of the
   * run. Ignores a time in the past.
   *
   * @param budgetMs - How much real time the call may take. If the budget runs out, the call finishes the current
   *   virtual millisecond and stops.
   * @returns Whether the target time was reached.
   */
  advance(toMs: number, budgetMs: number = Number.POSITIVE_INFINITY): Promise<boolean> {
    return this.#enqueue(() => this.#advance(this.#simulator, this.#clamp(toMs), budgetMs))
  }

  /**
   * Advances until the log gets a new entry, the latest message makes another hop, or the round ends. The `rumor`
   * protocol always advances to the end of the round.
   */
  step(): Promise<void> {
    return this.#enqueue(() => {
      const { scene, model } = this.#simulator
      const marker = (): string => (this.#run.protocol === 'rumor' ? '' : `${this.log.length} ${scene.spread?.maxHop}`)
      const before = marker()
      const roundEnd = (Math.floor(scene.now / model.roundMs) + 1) * model.roundMs
      return this.#simulator.advance(this.#run.actions, this.#clamp(roundEnd), () => marker() !== before)
    })
  }

  /**
   * Moves to any virtual time without blocking the event loop. To move backward, it replays the run from the start.
   * Actions after the target time are kept.
   *
   * @throws The abort reason, if `signal` aborts. A backward seek then has no effect, and a forward seek stops where it
   *   is.
   */
  seek(toMs: number, { signal, onProgress }: SeekOptions = {}): Promise<void> {
    return this.#enqueue(async () => {
      signal?.throwIfAborted()
      const target = this.#clamp(toMs)
      const simulator = target < this.nowMs ? await Simulator.start(this.#run) : this.#simulator
      const from = simulator.scene.now
      while (!(await this.#advance(simulator, target, SEEK_SLICE_MS))) {
        onProgress?.((simulator.scene.now - from) / (target - from))
        await new Promise((resolve) => void setTimeout(resolve))
        signal?.throwIfAborted()
      }
      this.#simulator = simulator
      onProgress?.(1)
    })
  }

  /**
   * Adds an action at the current time, and discards all actions after that time. @throws RangeError if the action is
   * invalid; the run is then unchanged
   */
  act(command: Command): Promise<void> {
    return this.#enqueue(async () => {
      const past = this.#run.actions.slice(0, this.#simulator.applied)
      this.#run = checkRun({ ...this.#run, actions: [...past, { ...command, at: this.nowMs }] })
      await this.#advance(this.#simulator, this.nowMs, 0)
    })
  }

  /** Returns a snapshot. @param observer - The node whose opinions and details are included. */
  frame(observer?: number): Frame {
    return this.#simulator.frame(
      observer !== undefined && observer in this.#simulator.scene.zones ? observer : undefined,
    )
  }

  /**
   * Returns a matrix of how the nodes see each other. Each row holds one node's opinions, as indexes into `OPINIONS`.
   * If a node is not running, its whole row is `unknown`. Returns undefined if the protocol has no member list.
   */
  matrix(): Uint8Array | undefined {
    return this.#simulator.model.matrix?.()
  }

  /**
   * Advances the simulation toward `toMs` for up to `budgetMs` of real time. Always makes some progress, even if
   * `budgetMs` is 0.
   */
  async #advance(simulator: Simulator, toMs: number, budgetMs: number): Promise<boolean> {
    const { scene } = simulator
    const from = scene.now
    const deadline = performance.now() + budgetMs
    await simulator.advance(this.#run.actions, toMs, () => scene.now > from && performance.now() >= deadline)
    return scene.now >= toMs
  }

  #clamp(ms: number): number {
    if (Number.isNaN(ms)) throw new RangeError('toMs: NaN is not a time')
    return Math.max(0, Math.min(Math.floor(ms), this.#run.durationMs))
  }

  #enqueue<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(task)
    this.#queue = result.catch(() => {})
    return result
  }
}
