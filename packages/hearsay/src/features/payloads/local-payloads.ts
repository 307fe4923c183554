import type { PluginContext } from '../../node/plugin.ts'
import { subjectOf } from '../../plugin-api/handle.ts'
import type { PayloadExchange } from './protocol/payload-exchange.ts'
import type { OnContentError } from './content-source.ts'
import type { Content } from './content.ts'
import { SharedPayload } from './shared-payload.ts'

/** A complete payload that this node shares. */
export interface LocalPayload {
  readonly id: string
  readonly content: Content
  /** The number of open handles. */
  refCount: number
}

/** The payloads that a node shares. Each payload stays shared until its last handle is closed. */
export class LocalPayloads {
  readonly #context: PluginContext
  readonly #exchange: PayloadExchange
  readonly #payloads = new Map<string, LocalPayload>()

  constructor(context: PluginContext, exchange: PayloadExchange) {
    this.#context = context
    this.#exchange = exchange
  }

  get size(): number {
    return this.#payloads.size
  }

  /** Whether a peer is fetching one of the payloads. */
  get isUploading(): boolean {
    return this.#exchange.isUploading
  }

  all(): Iterable<LocalPayload> {
    return this.#payloads.values()
  }

  get(id: string): LocalPayload | undefined {
    return this.#payloads.get(id)
  }

  add(id: string, content: Content): LocalPayload {
    const payload = { id, content, refCount: 0 }
    this.#payloads.set(id, payload)
    return payload
  }

  /** Returns a new handle to a payload. */
  open(payload: LocalPayload, signal: AbortSignal | undefined): SharedPayload {
    payload.refCount++
    const release = async (): Promise<void> => {
      payload.refCount--
      if (payload.refCount === 0) await this.#drop(payload)
    }
    return new SharedPayload(this.#context, payload.id, payload.content.size, release, signal)
  }

  /** Stops sharing content that could not be read, and emits a warning. */
  readonly onError: OnContentError = (content, error) => {
    const payload = [...this.#payloads.values()].find((candidate) => candidate.content === content)
    if (payload === undefined) return
    void this.#drop(payload)
    this.#context.warn({
      code: error.code,
      message: `stopped sharing a payload: ${error.message}`,
      subject: subjectOf('payload', payload.id),
    })
  }

  /** Notifies peers that this node no longer shares any payload. */
  leave(): void {
    for (const id of this.#payloads.keys()) this.#context.run(() => this.#exchange.close(id))
  }

  async close(): Promise<void> {
    await Promise.all([...this.#payloads.values()].map((payload) => this.#drop(payload)))
  }

  async #drop(payload: LocalPayload): Promise<void> {
    if (this.#payloads.get(payload.id) !== payload) return
    this.#payloads.delete(payload.id)
    this.#context.run(() => this.#exchange.close(payload.id))
    await payload.content.close()
  }
}
