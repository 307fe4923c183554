import type { Logger, NodeWarning } from '../../../hearsay/src/node/api.ts'
import type { ReceivedQuery } from '../../../hearsay/src/node/queries/received-query.ts'
import type { ProgramResult, ProgramTrouble } from '../../../hearsay/src/node/programs/program-api.ts'
import { runProgram } from '../../../hearsay/src/node/programs/run-program.ts'
import { type EventFilter, eventFilter } from './event-filter.ts'
import type { HandlerOptions } from './handler-options.ts'
import { HandlerQueue } from './handler-queue.ts'
import type { HandlerStats } from './handler-stats.ts'
import type { Occurrence } from './occurrence.ts'
import { environmentOf, type HandlerAgent } from './program-environment.ts'
import { inputOf } from './program-input.ts'

/** What a handler needs of its agent. */
export interface HandlerContext {
  readonly agent: () => HandlerAgent
  readonly logger: Logger | undefined
  /** Told what an operator should know, which is in the log already. */
  readonly warn: (warning: NodeWarning) => void
  /** Ends it, and the program that it runs. */
  readonly signal: AbortSignal
}

/** Runs one program for events, one at a time. */
export class Handler {
  readonly #options: Required<HandlerOptions>
  readonly #context: HandlerContext
  readonly #isWanted: EventFilter
  readonly #queue = new HandlerQueue()
  #work: Promise<void> = Promise.resolve()
  #isBusy = false
  #toldDropped = 0
  #stats = { runs: 0, failures: 0, timeouts: 0, floods: 0, lastExitCode: null as number | null, lastMs: 0, totalMs: 0 }

  constructor(options: Required<HandlerOptions>, context: HandlerContext) {
    this.#options = options
    this.#context = context
    this.#isWanted = eventFilter(options.on)
  }

  get stats(): HandlerStats {
    const { length: waiting, dropped } = this.#queue
    return { on: this.#options.on, program: this.#program, ...this.#stats, waiting, dropped }
  }

  /** Takes note of what has happened. @param isStart whether it was so when the agent began */
  tell(occurrence: Occurrence, isStart: boolean): void {
    this.#queue.push(occurrence, this.#isWanted(occurrence) && (!isStart || this.#options.onStart))
    if (!this.#isBusy && this.#queue.length > 0) this.#work = this.#runAll()
  }

  /** Resolves when its program is gone, once the signal has come. */
  ended(): Promise<void> {
    return this.#work
  }

  get #program(): string {
    return this.#options.run[0] as string
  }

  async #runAll(): Promise<void> {
    this.#isBusy = true
    await Promise.resolve() // what comes in the same packet is told together
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      if (this.#context.signal.aborted) break
      await this.#run(next)
      this.#tellDropped()
    }
    this.#isBusy = false
  }

  #tellDropped(): void {
    const { dropped } = this.#queue
    if (dropped > this.#toldDropped) this.#warn(`is too slow: ${dropped - this.#toldDropped} events were dropped`)
    this.#toldDropped = dropped
  }

  async #run(occurrence: Occurrence): Promise<void> {
    const { run: command, format, timeoutMs } = this.#options
    const { signal, agent } = this.#context
    const env = environmentOf(occurrence, agent())
    const result = await runProgram({ command, timeoutMs, signal, env, input: inputOf(occurrence, format) })
    this.#count(result)
    this.#report(occurrence, result)
    if (occurrence.event === 'query' && isAnswer(result)) this.#answer(occurrence.query, result.output)
  }

  #count({ trouble, exitCode, durationMs }: ProgramResult): void {
    const { runs, failures, timeouts, floods, totalMs } = this.#stats
    this.#stats = {
      runs: runs + 1,
      failures: failures + (trouble === undefined ? 0 : 1),
      timeouts: timeouts + (trouble === 'timeout' ? 1 : 0),
      floods: floods + (trouble === 'flood' ? 1 : 0),
      lastExitCode: exitCode ?? null,
      lastMs: Math.round(durationMs),
      totalMs: Math.round(totalMs + durationMs),
    }
  }

  #report({ event }: Occurrence, { trouble, exitCode, durationMs, complaint }: ProgramResult): void {
    const fields = { handler: this.#program, event, exitCode: exitCode ?? null, ms: Math.round(durationMs) }
    if (trouble === undefined) return this.#context.logger?.debug(fields, 'a handler has run')
    if (trouble !== 'aborted') this.#warn(SAYS[trouble], { ...fields, trouble, stderr: complaint })
  }

  #answer(query: ReceivedQuery, output: Uint8Array): void {
    try {
      query.respond(output)
    } catch (error) {
      this.#warn(`gave no answer that can be sent: ${error instanceof Error ? error.message : String(error)}`)
    }
  }

  #warn(what: string, fields: object = { handler: this.#program }): void {
    const message = `the handler ${this.#program} ${what}`
    this.#context.logger?.warn(fields, message)
    this.#context.warn({ code: 'ERR_HANDLER', message })
  }
}

/** As with Serf: who fails, or says nothing, gives no answer. What it left behind does not make it wrong. */
function isAnswer({ trouble, exitCode, output }: ProgramResult): boolean {
  return exitCode === 0 && output.length > 0 && (trouble === undefined || trouble === 'left-behind')
}

const SAYS: Readonly<Record<Exclude<ProgramTrouble, 'aborted'>, string>> = {
  'no-start': 'cannot be run: see that the file is there and may be executed',
  exit: 'failed',
  timeout: 'took too long, and was ended',
  flood: 'wrote more than 1 MiB, and was ended',
  'left-behind': 'left something running, which was ended: start services by their manager',
}
