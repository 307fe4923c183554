import type { PluginContext } from '../../node/plugin.ts'
import { subjectOf } from '../../plugin-api/handle.ts'
import type { Escrow } from './protocol/types/escrow.ts'
import type { Finding } from '../../transport/ports.ts'
import { strandedFinding } from './value-reports.ts'

/**
 * The interval between checks for stopped replicas that still hold escrow rights. A replica is reported only if two
 * checks in a row find it stopped, so a live replica has time to show that it is running.
 */
const CHECK_INTERVAL_MS = 5000

/** Reports the stranded rights of an escrow counter. */
export class StrandedMonitor {
  readonly #context: PluginContext
  readonly #name: string
  readonly #value: Escrow
  /** The replicas that were stranded at the last check. The value is true once a warning has been emitted. */
  #isReported = new Map<string, boolean>()
  #cancelCheck: (() => void) | undefined

  constructor(context: PluginContext, name: string, value: Escrow) {
    this.#context = context
    this.#name = name
    this.#value = value
  }

  get finding(): Finding | undefined {
    const { stranded } = this.#value
    return stranded.length === 0 ? undefined : strandedFinding(this.#name, stranded)
  }

  /** Call when the value may have changed. */
  schedule(): void {
    this.#cancelCheck ??= this.#context.host.schedule(CHECK_INTERVAL_MS, () => this.#check())
  }

  stop(): void {
    this.#cancelCheck?.()
  }

  #check(): void {
    this.#cancelCheck = undefined
    const { stranded } = this.#value
    const before = this.#isReported
    this.#isReported = new Map(stranded.map(({ replica }) => [replica, before.has(replica)]))
    if (stranded.some(({ replica }) => !before.has(replica))) this.schedule()
    if (!stranded.some(({ replica }) => before.get(replica) === false)) return
    const { code, message, advice } = strandedFinding(this.#name, stranded)
    this.#context.warn({ code, message: `${message}. ${advice}`, subject: subjectOf('crdt', this.#name) })
  }
}
