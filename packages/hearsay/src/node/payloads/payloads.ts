import { resolve } from 'node:path'
import type { Event } from '../../core/event.ts'
import type { Meetings } from '../../core/ports.ts'
import type { Stack } from '../../core/stack.ts'
import { BULK_TAGS } from '../../core/tags.ts'
import { Bulk, type BulkEvent, idOf, manifestOf, MAX_BYTES } from '../../protocols/dissemination/index.ts'
import type { NodeWarning } from '../api.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { safely } from '../safely.ts'
import { Attempt } from './attempt.ts'
import { hashChunks, sha256 } from './chunk-hashes.ts'
import { BytesContent, type Content } from './content.ts'
import { ContentSource } from './content-source.ts'
import { copyInto } from './copy-into.ts'
import { Download } from './download.ts'
import { type Held, HeldPayloads } from './held-payloads.ts'
import type { FetchOptions, PayloadStats, ShareOptions } from './payload-api.ts'
import { PayloadFile } from './payload-file.ts'
import type { SharedPayload } from './shared-payload.ts'

/** Payloads that a node offers and fetches at a time: each takes an open file, and a word to three members twice a minute. */
const MAX_PAYLOADS = 256
const ID = /^[0-9a-f]{64}$/

/** A payload that is fetched. */
interface Fetch {
  readonly download: Download
  /** Resolves when it is over, one way or the other. */
  readonly over: Promise<unknown>
}

/** The large payloads of a node: those that it has and gives to others, and those that it fetches. */
export class Payloads {
  readonly #runtime: Runtime
  readonly #bulk: Bulk
  readonly #held: HeldPayloads
  readonly #fetches = new Map<string, Fetch>()
  /** What is under way. */
  readonly #attempts = new Set<Attempt>()
  /** Files that are being written. */
  readonly #targets = new Set<string>()
  #isClosed = false

  constructor(stack: Stack, meetings: Meetings, runtime: Runtime, onWarning: (warning: NodeWarning) => void) {
    this.#runtime = runtime
    this.#bulk = stack.add(BULK_TAGS, (env) => new Bulk(env, meetings, sha256, { maxTransfers: MAX_PAYLOADS }))
    this.#held = new HeldPayloads(runtime, this.#bulk, onWarning)
  }

  stats(): PayloadStats {
    return { offered: this.#held.size, fetching: this.#fetches.size, ...this.#bulk.counters }
  }

  /** What `node.share` does. */
  share(source: string | Uint8Array, options: ShareOptions): Promise<SharedPayload> {
    return this.#try(options.signal, async (attempt) => {
      const content =
        typeof source === 'string'
          ? await this.#runtime.outside(PayloadFile.open(resolve(source)))
          : new BytesContent(source)
      try {
        return await this.#offer(content, attempt, options)
      } catch (error) {
        await content.close()
        throw error
      }
    })
  }

  /** What `node.fetch` does. */
  fetch(id: string, path: string, options: FetchOptions): Promise<SharedPayload> {
    return this.#try(options.signal, async (attempt) => {
      if (!ID.test(id))
        throw new HearsayError('ERR_BAD_OPTION', `"${id}" is no id of a payload: that is 64 digits 0-9a-f`)
      const target = resolve(path)
      if (this.#targets.has(target)) throw new HearsayError('ERR_BUSY', `${target} is being written by another fetch`)
      this.#targets.add(target)
      try {
        return await this.#fetchInto(id, target, attempt, options)
      } finally {
        this.#targets.delete(target)
      }
    })
  }

  /** A fact from the stack. */
  onEvent(event: Event): void {
    const fact = event as BulkEvent
    if (fact.type === 'bulk-found' || fact.type === 'bulk-done') this.#fetches.get(fact.key)?.download.onEvent(fact)
  }

  /** Tells the others that this node goes. */
  leave(): void {
    this.#held.leave()
    for (const id of this.#fetches.keys()) this.#bulk.close(id)
  }

  /** Ends what is under way, and lets go of all files. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const attempt of this.#attempts) attempt.fail(closed())
    await Promise.all([this.#held.close(), ...[...this.#fetches.values()].map(({ over }) => over)])
  }

  /** Does something that ends early with its signal or the node. */
  async #try<T>(signal: AbortSignal | undefined, action: (attempt: Attempt) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw closed()
    const attempt = new Attempt(this.#runtime, signal)
    this.#attempts.add(attempt)
    try {
      attempt.assertGoesOn()
      return await action(attempt)
    } finally {
      attempt.settle()
      this.#attempts.delete(attempt)
    }
  }

  async #offer(content: Content, attempt: Attempt, { signal, onProgress }: ShareOptions): Promise<SharedPayload> {
    const { size } = content
    if (size > MAX_BYTES) throw new HearsayError('ERR_TOO_LARGE', `${size} bytes are over the limit of ${MAX_BYTES}`)
    const onStep = (bytes: number): void => {
      attempt.assertGoesOn()
      safely(() => onProgress?.({ size, bytes, fetched: 0 }))
    }
    const hashes = await this.#runtime.outside(hashChunks(content, onStep))
    const manifest = manifestOf(size, hashes, sha256)
    const id = idOf(manifest, sha256)
    while (this.#fetches.has(id)) await attempt.until(this.#fetches.get(id)?.over)
    const known = this.#held.get(id)
    if (known !== undefined) {
      const shared = this.#held.open(known, signal)
      await content.close()
      return shared
    }
    this.#assertRoom()
    const source = new ContentSource(this.#runtime, content, this.#held.onError)
    this.#runtime.run(() => this.#bulk.offer(manifest, hashes, source))
    return this.#held.open(this.#held.add(id, content), signal)
  }

  async #fetchInto(id: string, path: string, attempt: Attempt, options: FetchOptions): Promise<SharedPayload> {
    while (this.#fetches.has(id)) await attempt.until(this.#fetches.get(id)?.over)
    const known = this.#held.get(id)
    const payload = this.#held.open(known ?? (await this.#download(id, path, attempt, options)), options.signal)
    try {
      if (known !== undefined) await this.#runtime.outside(copyInto(path, known.content, attempt, options))
      return payload
    } catch (error) {
      await payload.close()
      throw error
    }
  }

  #download(id: string, path: string, attempt: Attempt, options: FetchOptions): Promise<Held> {
    this.#assertRoom()
    const onReadError = this.#held.onError
    const download = new Download({ id, path, options, attempt, runtime: this.#runtime, bulk: this.#bulk, onReadError })
    const running = download
      .run()
      .then((content) => this.#held.add(id, content))
      .finally(() => this.#fetches.delete(id))
    this.#fetches.set(id, { download, over: running.catch(() => {}) })
    return running
  }

  #assertRoom(): void {
    if (this.#held.size + this.#fetches.size < MAX_PAYLOADS) return
    throw new HearsayError('ERR_BUSY', `more than ${MAX_PAYLOADS} payloads at a time: close some`)
  }
}

function closed(): HearsayError {
  return new HearsayError('ERR_CLOSED', 'the node is closed')
}
