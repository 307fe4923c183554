import type { PeerId } from '../../core/env.ts'
import type { PartSource } from '../../protocols/dissemination/index.ts'
import type { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { withChunkBuffer } from './chunk-buffers.ts'
import type { Content } from './content.ts'

/** Is told what goes wrong when content is read for others. */
export type OnContentError = (content: Content, error: HearsayError) => void

/** Gives the chunks of some content to other members, each when the link there has room. */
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
    void this.#give(chunk, to, (bytes) => this.#runtime.run(() => done(bytes)))
  }

  async #give(chunk: number, to: PeerId, give: (bytes: Uint8Array | undefined) => void): Promise<void> {
    try {
      await this.#runtime.drained(to)
      await withChunkBuffer(async (buffer) => {
        give(await this.#runtime.outside(this.#content.read(chunk, buffer))) // a runtime makes its own bytes of them
      })
    } catch (error) {
      this.#onError(this.#content, error as HearsayError)
      give(undefined)
    }
  }
}
