import type { HearsayError } from 'hearsay-common'
import type { Operation } from './operation.ts'
import { ContentSource, type OnContentError, type TransferContext } from './content-source.ts'
import { CHUNK_BYTES } from './protocol/manifest.ts'
import type { PartStore } from './protocol/part-store.ts'
import type { TargetFile } from './target-file.ts'

/**
 * A progress callback. `bytes` is the number of bytes verified locally. `fetched` is how many of those bytes the
 * current fetch has downloaded.
 */
export type OnBytes = (bytes: number, fetched: number) => void

/** Writes downloaded chunks to the target file and serves them to peers during the download. */
export class TargetStore extends ContentSource implements PartStore {
  readonly #context: TransferContext
  readonly #target: TargetFile
  readonly #operation: Operation
  readonly #onBytes: OnBytes
  #bytes = 0
  #fetched = 0

  /**
   * @param operation - The pending fetch. It is rejected if the file cannot be scanned or written.
   * @param onReadError - Called when a chunk cannot be read for a peer.
   */
  constructor(
    context: TransferContext,
    target: TargetFile,
    operation: Operation,
    onBytes: OnBytes,
    onReadError: OnContentError,
  ) {
    super(context, target, onReadError)
    this.#context = context
    this.#target = target
    this.#operation = operation
    this.#onBytes = onBytes
  }

  check(hashes: Uint8Array, done: (chunks: Iterable<number>) => void): void {
    this.#whenDone(this.#target.resume(hashes), (chunks) => {
      const { size } = this.#target
      const bytes = chunks.reduce((sum, chunk) => sum + Math.min(CHUNK_BYTES, size - chunk * CHUNK_BYTES), 0)
      this.#count(bytes, 0)
      done(chunks)
    })
  }

  write(chunk: number, bytes: Uint8Array, done: () => void): void {
    this.#whenDone(this.#target.write(chunk, bytes), () => {
      this.#count(bytes.length, bytes.length)
      done()
    })
  }

  #whenDone<T>(work: Promise<T>, then: (result: T) => void): void {
    this.#operation.track(work).then(
      (result) => this.#context.run(() => then(result)),
      (error) => this.#operation.fail(error as HearsayError),
    )
  }

  #count(bytes: number, fetched: number): void {
    this.#bytes += bytes
    this.#fetched += fetched
    this.#onBytes(this.#bytes, this.#fetched)
  }
}
