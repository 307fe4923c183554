import type { Bulk, BulkEvent, BulkFoundEvent } from '../../protocols/dissemination/index.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { safely } from '../safely.ts'
import type { Attempt } from './attempt.ts'
import type { Content } from './content.ts'
import type { OnContentError } from './content-source.ts'
import type { FetchOptions } from './payload-api.ts'
import { TargetFile } from './target-file.ts'
import { type OnBytes, TargetStore } from './target-store.ts'

const PATIENCE_MS = 60_000

/** What a download is to do, and with what. */
export interface DownloadSetup {
  readonly id: string
  readonly path: string
  readonly options: FetchOptions
  readonly attempt: Attempt
  readonly runtime: Runtime
  readonly bulk: Bulk
  /** Is told what goes wrong when others are given something, also later. */
  readonly onReadError: OnContentError
}

/** One payload on its way from other members into a file. */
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
   * @returns the payload, whole and checked, which is still given to others
   * @throws HearsayError ERR_BAD_OPTION, ERR_UNAVAILABLE, ERR_TOO_LARGE, ERR_DISK_FULL, ERR_NO_SUCH_FILE, ERR_FILE, and
   *   what ends the attempt
   */
  async run(): Promise<Content> {
    const { id, path, attempt, runtime, bulk } = this.#setup
    let target: TargetFile | undefined
    try {
      this.#bePatient()
      const found = await this.#eventAfter(() => bulk.seek(Uint8Array.from(Buffer.from(id, 'hex'))))
      const { manifest } = found as BulkFoundEvent
      this.#assertSmall(manifest.size)
      target = new TargetFile(path, manifest.size)
      const store = this.#storeFor(target)
      await this.#eventAfter(() => bulk.fetch(manifest, store))
      await runtime.outside(attempt.during(target.finish()))
      attempt.assertGoesOn()
      return target
    } catch (error) {
      runtime.run(() => bulk.close(id))
      if (target !== undefined) await runtime.outside(target.close())
      throw error
    }
  }

  #storeFor(target: TargetFile): TargetStore {
    const { runtime, attempt, options, onReadError } = this.#setup
    const { size } = target
    const onBytes: OnBytes = (bytes, fetched) => safely(() => options.onProgress?.({ size, bytes, fetched }))
    return new TargetStore(runtime, target, attempt, onBytes, onReadError)
  }

  #eventAfter(action: () => void): Promise<BulkEvent> {
    const next = new Promise<BulkEvent>((resolve) => {
      this.#onEvent = resolve
    })
    this.#setup.runtime.run(action)
    return this.#setup.attempt.until(next)
  }

  #bePatient(): void {
    const { id, attempt, options } = this.#setup
    const { patienceMs = PATIENCE_MS } = options
    if (!(patienceMs > 0)) throw new HearsayError('ERR_BAD_OPTION', `patienceMs is ${patienceMs}, but must be above 0`)
    const advice = 'nobody who can be reached has it, or the rest of it; what has come is kept for the next try'
    const message = `nothing of payload ${id} came within ${patienceMs} ms: ${advice}`
    attempt.waitNoLongerThan(patienceMs, new HearsayError('ERR_UNAVAILABLE', message))
  }

  #assertSmall(size: number): void {
    const { id, options } = this.#setup
    const { maxBytes = size } = options
    if (size <= maxBytes) return
    throw new HearsayError('ERR_TOO_LARGE', `payload ${id} has ${size} bytes, over the ${maxBytes} of maxBytes`)
  }
}
