import { CHUNK_BYTES, type PartStore } from '../../protocols/dissemination/index.ts'
import type { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import type { Attempt } from './attempt.ts'
import { ContentSource, type OnContentError } from './content-source.ts'
import type { TargetFile } from './target-file.ts'

/** What a store tells: bytes that are here and checked, and those of them that have come now. */
export type OnBytes = (bytes: number, fetched: number) => void

/** Puts chunks into a file as they come, and gives them to others meanwhile. */
export class TargetStore extends ContentSource implements PartStore {
  readonly #runtime: Runtime
  readonly #target: TargetFile
  readonly #attempt: Attempt
  readonly #onBytes: OnBytes
  #bytes = 0
  #fetched = 0

  /**
   * @param attempt fails with what goes wrong with the file
   * @param onReadError is told what goes wrong when others are given something
   */
  constructor(runtime: Runtime, target: TargetFile, attempt: Attempt, onBytes: OnBytes, onReadError: OnContentError) {
    super(runtime, target, onReadError)
    this.#runtime = runtime
    this.#target = target
    this.#attempt = attempt
    this.#onBytes = onBytes
  }

  check(hashes: Uint8Array, done: (chunks: Iterable<number>) => void): void {
    const looking = this.#target.resume(hashes, () => this.#attempt.assertGoesOn())
    this.#after(looking, (chunks) => {
      const { size } = this.#target
      const bytes = chunks.reduce((sum, chunk) => sum + Math.min(CHUNK_BYTES, size - chunk * CHUNK_BYTES), 0)
      this.#count(bytes, 0)
      done(chunks)
    })
  }

  write(chunk: number, bytes: Uint8Array, done: () => void): void {
    this.#after(this.#target.write(chunk, bytes), () => {
      this.#count(bytes.length, bytes.length)
      done()
    })
  }

  #after<T>(work: Promise<T>, then: (result: T) => void): void {
    this.#runtime.outside(this.#attempt.during(work)).then(
      (result) => this.#runtime.run(() => then(result)),
      (error) => this.#attempt.fail(error as HearsayError),
    )
  }

  #count(bytes: number, fetched: number): void {
    this.#bytes += bytes
    this.#fetched += fetched
    this.#onBytes(this.#bytes, this.#fetched)
  }
}
