import type { Bulk } from '../../protocols/dissemination/index.ts'
import type { NodeWarning } from '../api.ts'
import type { Runtime } from '../runtime.ts'
import type { Content } from './content.ts'
import type { OnContentError } from './content-source.ts'
import { SharedPayload } from './shared-payload.ts'

/** A payload that is here, whole. */
export interface Held {
  readonly id: string
  readonly content: Content
  /** How many have it open. */
  users: number
}

/** The payloads that a node offers, each until nobody here has it open any more. */
export class HeldPayloads {
  readonly #runtime: Runtime
  readonly #bulk: Bulk
  readonly #onWarning: (warning: NodeWarning) => void
  readonly #held = new Map<string, Held>()

  constructor(runtime: Runtime, bulk: Bulk, onWarning: (warning: NodeWarning) => void) {
    this.#runtime = runtime
    this.#bulk = bulk
    this.#onWarning = onWarning
  }

  get size(): number {
    return this.#held.size
  }

  get(id: string): Held | undefined {
    return this.#held.get(id)
  }

  /** A payload is here from now on. */
  add(id: string, content: Content): Held {
    const held = { id, content, users: 0 }
    this.#held.set(id, held)
    return held
  }

  /** One more has it open. */
  open(held: Held, signal: AbortSignal | undefined): SharedPayload {
    held.users++
    const end = async (): Promise<void> => {
      held.users--
      if (held.users === 0) await this.#drop(held)
    }
    return new SharedPayload(held.id, held.content.size, end, signal)
  }

  /** Content could not be given to others: if it is held it is offered no longer. */
  readonly onError: OnContentError = (content, error) => {
    const held = [...this.#held.values()].find((one) => one.content === content)
    if (held === undefined) return
    void this.#drop(held)
    this.#onWarning({ code: error.code, message: `a payload is offered no longer: ${error.message}` })
  }

  /** Tells the others that this node goes. */
  leave(): void {
    for (const id of this.#held.keys()) this.#bulk.close(id)
  }

  async close(): Promise<void> {
    await Promise.all([...this.#held.values()].map((held) => this.#drop(held)))
  }

  async #drop(held: Held): Promise<void> {
    if (this.#held.get(held.id) !== held) return
    this.#held.delete(held.id)
    this.#runtime.run(() => this.#bulk.close(held.id))
    await this.#runtime.outside(held.content.close())
  }
}
