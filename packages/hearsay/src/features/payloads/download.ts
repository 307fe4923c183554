import { hexToBytes } from '@noble/hashes/utils.js'
import { HearsayError } from 'hearsay-common'
import type { Operation } from './operation.ts'
import type { OnContentError, TransferContext } from './content-source.ts'
import type { Content } from './content.ts'
import type { FetchOptions } from './payload-api.ts'
import type { Manifest } from './protocol/manifest.ts'
import { TargetFile } from './target-file.ts'
import { type OnBytes, TargetStore } from './target-store.ts'

const DEFAULT_IDLE_TIMEOUT_MS = 60_000

/** The parameters and dependencies of a download. */
export interface DownloadSetup {
  readonly id: string
  readonly path: string
  readonly options: FetchOptions
  readonly operation: Operation
  readonly context: TransferContext
  /** Called when this node cannot read a chunk that a peer requested. This can happen during or after the download. */
  readonly onReadError: OnContentError
}

/** Downloads one payload from other members into a file. */
export class Download {
  readonly #setup: DownloadSetup
  /** Called when the manifest has been found. */
  onFound: (manifest: Manifest) => void = () => {}
  /** Called when all chunks have been written. */
  onDone: () => void = () => {}

  constructor(setup: DownloadSetup) {
    this.#setup = setup
  }

  /**
   * Returns the complete, verified content. This node keeps serving the content to peers afterwards.
   *
   * @throws {HearsayError} `ERR_UNAVAILABLE`, `ERR_TOO_LARGE`, `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE`,
   *   `ERR_FILE`, or the error that canceled the operation.
   */
  async run(): Promise<Content> {
    const { id, path, operation, context } = this.#setup
    const exchange = context.exchange.layer
    let target: TargetFile | undefined
    try {
      this.#startIdleTimeout()
      const found = new Promise<Manifest>((resolve) => (this.onFound = resolve))
      context.run(() => exchange.lookUp(hexToBytes(id)))
      const manifest = await operation.race(found)
      checkSize(id, manifest.size, this.#setup.options)
      target = new TargetFile(context.host, path, { id, size: manifest.size }, operation)
      const store = this.#createStore(target)
      const done = new Promise<void>((resolve) => (this.onDone = resolve))
      context.run(() => exchange.fetch(manifest, store))
      await operation.race(done)
      await operation.track(target.finish())
      operation.throwIfFailed()
      return target
    } catch (error) {
      context.run(() => exchange.close(id))
      await target?.close()
      throw error
    }
  }

  #createStore(target: TargetFile): TargetStore {
    const { context, operation, options, onReadError } = this.#setup
    const { size } = target
    const onBytes: OnBytes = (bytes, fetched) => options.onProgress?.({ size, bytes, fetched })
    return new TargetStore(context, target, operation, onBytes, onReadError)
  }

  #startIdleTimeout(): void {
    const { id, operation, options } = this.#setup
    const { idleTimeoutMs = DEFAULT_IDLE_TIMEOUT_MS } = options
    const advice = 'no reachable member has the missing data; fetch again to resume'
    const message = `received no data for payload ${id} in ${idleTimeoutMs} ms: ${advice}`
    operation.setIdleTimeout(idleTimeoutMs, new HearsayError('ERR_UNAVAILABLE', message))
  }
}

/** @throws {HearsayError} `ERR_TOO_LARGE` if a payload exceeds `maxBytes`. */
export function checkSize(id: string, size: number, { maxBytes = size }: FetchOptions): void {
  if (size <= maxBytes) return
  throw new HearsayError('ERR_TOO_LARGE', `payload ${id} is ${size} bytes, which exceeds maxBytes (${maxBytes})`)
}
