import type { PeerId } from '../../core/env.ts'
import type { PartSource } from '../../protocols/dissemination/index.ts'
import type { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { withChunkBuffer } from './chunk-buffers.ts'
import type { Content } from './content.ts'

/** Called when content cannot be read for a peer. */
export type OnContentError = (content: Content, error: HearsayError) => void

/** Serves chunks to peers. A chunk is read only once the connection to the peer has drained. */
export class ContentSource implements PartSource {
  readonly #runtime: Runtime
  readonly #content: Content
  readonly #onError: OnContentError

  constructor(runtime: Runtime, content: Content, onError: OnContentError) {
    this.#runtime = runtime
    this.#content = content
    this.#onError = onError
  }

  read(chunk: number, to: PeerId, done: (bytes: Uint8Array | undefined) => void): void {
    void this.#serve(chunk, to, (bytes) => this.#runtime.run(() => done(bytes)))
  }

  async #serve(chunk: number, to: PeerId, respond: (bytes: Uint8Array | undefined) => void): Promise<void> {
    try {
      await this.#runtime.drained(to)
      await withChunkBuffer(async (buffer) => {
        respond(await this.#runtime.trackExternal(this.#content.read(chunk, buffer))) // the runtime copies the bytes
      })
    } catch (error) {
      this.#onError(this.#content, error as HearsayError)
      respond(undefined)
    }
  }
}
