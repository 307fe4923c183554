import type { Bulk, BulkEvent, BulkFoundEvent } from '../../protocols/dissemination/index.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { safely } from '../safely.ts'
import type { PayloadOperation } from './payload-operation.ts'
import type { Content } from './content.ts'
import type { OnContentError } from './content-source.ts'
import type { FetchOptions } from './payload-api.ts'
import { TargetFile } from './target-file.ts'
import { type OnBytes, TargetStore } from './target-store.ts'

const DEFAULT_IDLE_TIMEOUT_MS = 60_000

/** The parameters and dependencies of a download. */
export interface DownloadSetup {
  readonly id: string
  readonly path: string
  readonly options: FetchOptions
  readonly operation: PayloadOperation
  readonly runtime: Runtime
  readonly bulk: Bulk
  /** Called when a chunk cannot be read for a peer, during or after the download. */
  readonly onReadError: OnContentError
}

/** Downloads one payload from other members into a file. */
export class Download {
  readonly #setup: DownloadSetup
  #onEvent: (event: BulkEvent) => void = () => {}

  constructor(setup: DownloadSetup) {
    this.#setup = setup
  }

  onEvent(event: BulkEvent): void {
    this.#onEvent(event)
  }

  /**
   * Returns the complete, verified content, which continues to be served to peers.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_UNAVAILABLE`, `ERR_TOO_LARGE`, `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE`,
   *   `ERR_FILE`, or the error that canceled the operation.
   */
  async run(): Promise<Content> {
    const { id, path, operation, runtime, bulk } = this.#setup
    let target: TargetFile | undefined
    try {
      this.#startIdleTimeout()
      const found = await this.#runAndAwaitEvent(() => bulk.lookUp(Uint8Array.from(Buffer.from(id, 'hex'))))
      const { manifest } = found as BulkFoundEvent
      this.#checkSize(manifest.size)
      target = new TargetFile(path, manifest.size)
      const store = this.#createStore(target)
      await this.#runAndAwaitEvent(() => bulk.fetch(manifest, store))
      await runtime.trackExternal(operation.track(target.finish()))
      operation.throwIfFailed()
      return target
    } catch (error) {
      runtime.run(() => bulk.close(id))
      if (target !== undefined) await runtime.trackExternal(target.close())
      throw error
    }
  }

  #createStore(target: TargetFile): TargetStore {
    const { runtime, operation, options, onReadError } = this.#setup
    const { size } = target
    const onBytes: OnBytes = (bytes, fetched) => safely(() => options.onProgress?.({ size, bytes, fetched }))
    return new TargetStore(runtime, target, operation, onBytes, onReadError)
  }

  #runAndAwaitEvent(action: () => void): Promise<BulkEvent> {
    const next = new Promise<BulkEvent>((resolve) => {
      this.#onEvent = resolve
    })
    this.#setup.runtime.run(action)
    return this.#setup.operation.race(next)
  }

  #startIdleTimeout(): void {
    const { id, operation, options } = this.#setup
    const { idleTimeoutMs = DEFAULT_IDLE_TIMEOUT_MS } = options
    if (!(idleTimeoutMs > 0))
      throw new HearsayError('ERR_BAD_OPTION', `idleTimeoutMs is ${idleTimeoutMs}, but must be greater than 0`)
    const advice = 'no reachable member has the missing data; fetch again to resume'
    const message = `received no data for payload ${id} in ${idleTimeoutMs} ms: ${advice}`
    operation.setIdleTimeout(idleTimeoutMs, new HearsayError('ERR_UNAVAILABLE', message))
  }

  #checkSize(size: number): void {
    const { id, options } = this.#setup
    const { maxBytes = size } = options
    if (size <= maxBytes) return
    throw new HearsayError('ERR_TOO_LARGE', `payload ${id} is ${size} bytes, which exceeds maxBytes (${maxBytes})`)
  }
}
