import { decodeUtf8, encodeUtf8, HearsayError } from 'hearsay-common'
import { fileError, type FileHandle, type FileStatus } from 'hearsay-common/io'
import type { Host } from '../../host/host.ts'
import type { Operation } from './operation.ts'

const RENEW_MS = 1000
/** If a lock is not renewed for this long, its process is assumed to have crashed or frozen. */
const EXPIRY_MS = 5000
const POLL_MS = 100

/**
 * Gives one fetch exclusive use of a partial file, across processes. Node.js has no `flock()`, so the holder keeps
 * rewriting a lock file. The lock expires when that file stops changing.
 */
export class PartLock {
  readonly #host: Host
  readonly #partPath: string
  readonly #path: string
  readonly #id: string
  #held: { readonly handle: FileHandle; readonly fileId: string } | undefined
  #cancelRenewal: () => void = () => {}

  constructor(host: Host, partPath: string, id: string) {
    this.#host = host
    this.#partPath = partPath
    this.#path = `${partPath}.lock`
    this.#id = id
  }

  /**
   * Takes the lock. Waits for as long as another fetch holds it.
   *
   * @returns Whether the call had to wait.
   * @throws {HearsayError} `ERR_NO_SUCH_FILE`, `ERR_DISK_FULL`, `ERR_FILE`, or the error that canceled the operation.
   */
  async acquire(operation: Operation): Promise<boolean> {
    const host = this.#host
    let seen: { readonly version: string; readonly at: number } | undefined
    try {
      while (this.#held === undefined && !(await this.#create())) {
        const version = versionOf(await host.files.stat(this.#path))
        if (seen?.version !== version) seen = { version, at: host.now() }
        if (host.now() - seen.at >= EXPIRY_MS) await this.#break()
        await operation.race(new Promise<void>((resolve) => host.schedule(POLL_MS, resolve)))
      }
    } catch (error) {
      throw fileError(error, this.#partPath)
    }
    return seen !== undefined
  }

  /** @throws {HearsayError} `ERR_BUSY` if the lock has expired and another fetch has taken it. */
  async assertHeld(): Promise<void> {
    if (await this.#isAt(this.#held?.fileId)) return
    const message = `another fetch took over ${this.#partPath} while this process was not running: fetch again`
    throw new HearsayError('ERR_BUSY', message)
  }

  /** Releases the lock. Never rejects, because an abandoned lock expires. */
  async release(): Promise<void> {
    const held = this.#held
    if (held === undefined) return
    this.#held = undefined
    this.#cancelRenewal()
    if (await this.#isAt(held.fileId)) await this.#host.files.remove(this.#path).catch(() => {})
    await held.handle.close().catch(() => {})
  }

  async #create(): Promise<boolean> {
    const handle = await this.#host.files.open(this.#path, 'wx').catch((error: unknown) => {
      if ((error as { code?: string }).code !== 'EEXIST') throw error
    })
    if (handle === undefined) return false
    this.#held = { handle, fileId: (await handle.stat()).id }
    await this.#renew(handle)
    return true
  }

  #renew(handle: FileHandle): Promise<void> {
    this.#cancelRenewal = this.#host.schedule(RENEW_MS, () => void this.#renew(handle).catch(() => {}))
    return handle.write(encodeUtf8(this.#id), 0)
  }

  /**
   * Removes an expired lock. If the lock was for a different payload, also removes the partial file. Otherwise a frozen
   * lock holder could resume and write the wrong payload into that file.
   */
  async #break(): Promise<void> {
    const { files } = this.#host
    const handle = await files.open(this.#path, 'r').catch(() => undefined)
    if (handle === undefined) return
    const buffer = new Uint8Array(this.#id.length)
    const length = await handle.read(buffer, 0).finally(() => handle.close())
    if (length > 0 && decodeUtf8(buffer) !== this.#id) await files.remove(this.#partPath)
    await files.remove(this.#path)
  }

  async #isAt(fileId: string | undefined): Promise<boolean> {
    const status = await this.#host.files.stat(this.#path).catch(() => undefined)
    return status !== undefined && status.id === fileId
  }
}

function versionOf(status: FileStatus | undefined): string {
  return `${status?.id} ${status?.modifiedAtMs}`
}
