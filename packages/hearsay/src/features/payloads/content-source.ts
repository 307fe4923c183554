import type { HearsayError } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { MountedProtocol, PluginContext } from '../../node/plugin.ts'
import { withChunkBuffer } from './chunk-buffers.ts'
import type { Content } from './content.ts'
import type { PayloadExchange } from './protocol/payload-exchange.ts'
import type { PayloadsEvent } from './protocol/events.ts'
import type { PartSource } from './protocol/part-store.ts'

/** The parts of a node that a transfer uses. */
export interface TransferContext extends Pick<PluginContext, 'host' | 'run'> {
  readonly exchange: MountedProtocol<PayloadExchange, PayloadsEvent>
}

/** Called when content cannot be read for a peer. */
export type OnContentError = (content: Content, error: HearsayError) => void

/** Serves chunks to peers. It waits for a peer's send buffer to drain before it reads the next chunk. */
export class ContentSource implements PartSource {
  readonly #context: TransferContext
  readonly #content: Content
  readonly #onError: OnContentError

  constructor(context: TransferContext, content: Content, onError: OnContentError) {
    this.#context = context
    this.#content = content
    this.#onError = onError
  }

  read(chunk: number, to: PeerId, done: (bytes: Uint8Array | undefined) => void): void {
    void this.#serve(chunk, to, (bytes) => this.#context.run(() => done(bytes)))
  }

  async #serve(chunk: number, to: PeerId, respond: (bytes: Uint8Array | undefined) => void): Promise<void> {
    try {
      await this.#context.exchange.drained({ to })
      await withChunkBuffer(async (buffer) => {
        respond(await this.#content.read(chunk, buffer)) // the transport copies the bytes
      })
    } catch (error) {
      this.#onError(this.#content, error as HearsayError)
      respond(undefined)
    }
  }
}
