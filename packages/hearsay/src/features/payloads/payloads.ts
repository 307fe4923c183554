import {
  badOption,
  checkOptions,
  checkString,
  HearsayError,
  isUint8Array,
  numbers,
  positiveNumbers,
  type Rules,
  WAIT_RULES,
} from 'hearsay-common'
import { bindContext, type WaitOptions } from 'hearsay-common/io'
import { sha256 } from '../../core/sha256.ts'
import type { Host } from '../../host/host.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { guarded, nameOf } from '../../plugin-api/context.ts'
import { diskMonitor } from '../../plugin-api/disk-monitor.ts'
import { rendezvous } from '../../replication/rendezvous/index.ts'
import { withChunkBuffer } from './chunk-buffers.ts'
import { hashChunks } from './chunk-hashes.ts'
import { ContentSource, type TransferContext } from './content-source.ts'
import { BytesContent, type Content } from './content.ts'
import { checkSize, Download } from './download.ts'
import { Handover } from './handover.ts'
import { type LocalPayload, LocalPayloads } from './local-payloads.ts'
import { Operation } from './operation.ts'
import { type FetchOptions, isPayloadId, MAX_PAYLOADS, type PayloadStats, type ShareOptions } from './payload-api.ts'
import { PayloadFile } from './payload-file.ts'
import { CHUNK_BYTES, createManifest, MAX_BYTES, payloadId } from './protocol/manifest.ts'
import { PayloadExchange } from './protocol/payload-exchange.ts'
import { PAYLOADS_PROTOCOL } from './protocol/protocol.ts'
import type { SharedPayload } from './shared-payload.ts'
import { TargetFile } from './target-file.ts'

const SHARE_OPTION_RULES: Rules<ShareOptions> = { ...WAIT_RULES, onProgress: 'function' }
/**
 * When a leaving member hands over payloads, this node rehashes its own copies to verify them. This limit on the
 * rehashed bytes keeps the leaving member's wait short.
 */
const MAX_REHASHED_BYTES = 64 * 1024 * 1024

/** A fetch in progress. */
interface Fetch {
  readonly download: Download
  /** Resolves when the fetch succeeds or fails. */
  readonly settled: Promise<unknown>
}

/** Implements `node.share()` and `node.fetch()`. */
export class Payloads {
  readonly handover: Handover
  readonly #context: PluginContext
  readonly #transfer: TransferContext
  readonly #exchange: PayloadExchange
  readonly #local: LocalPayloads
  readonly #fetches = new Map<string, Fetch>()
  readonly #operations = new Set<Operation>()
  /** Paths that a fetch is writing to. */
  readonly #targets = new Set<string>()

  constructor(context: PluginContext) {
    this.#context = context
    const discovery = context.use(rendezvous())
    const exchange = context.mount(
      PAYLOADS_PROTOCOL,
      (env) => new PayloadExchange(env, discovery.layer, sha256, { maxTransfers: MAX_PAYLOADS }),
      { listensTo: [discovery] },
    )
    exchange.on('payload-found', ({ key, manifest }) => this.#fetches.get(key)?.download.onFound(manifest))
    exchange.on('payload-done', ({ key }) => this.#fetches.get(key)?.download.onDone())
    this.#exchange = exchange.layer
    this.#transfer = { host: context.host, run: (action) => context.run(action), exchange }
    this.#local = new LocalPayloads(context, exchange.layer)
    this.handover = new Handover(context, {
      local: this.#local,
      peers: () => exchange.peers.sample(exchange.peers.neighbors.length).map((peer) => nameOf(context, peer)),
      fetched: (id) => this.#fetches.get(id)?.settled,
      verify: (ids) => this.#verify(ids),
      cancelCalls: () => this.#cancelCalls('the node is leaving'),
    })
  }

  stats(): PayloadStats {
    return { offered: this.#local.size, fetching: this.#fetches.size, ...this.#exchange.counters }
  }

  async share(source: string | Uint8Array, options: ShareOptions): Promise<SharedPayload> {
    if (!isUint8Array(source)) checkPath(source)
    checkOptions(options, SHARE_OPTION_RULES)
    return this.#run(options, async (operation) => {
      const { files } = this.#context.host
      const content =
        typeof source === 'string' ? await PayloadFile.open(files, files.resolve(source)) : new BytesContent(source)
      try {
        return await this.#offer(content, operation, this.#guardProgress(options))
      } catch (error) {
        await content.close()
        throw error
      }
    })
  }

  async fetch(id: string, path: string, options: FetchOptions): Promise<SharedPayload> {
    checkFetch(id, path, options)
    return this.#run(options, async (operation) => {
      const target = this.#context.host.files.resolve(path)
      if (this.#targets.has(target)) throw new HearsayError('ERR_BUSY', `${target} is being written by another fetch`)
      this.#targets.add(target)
      try {
        return await this.#fetchInto(id, target, operation, this.#guardProgress(options))
      } catch (error) {
        if (isDiskFault(error)) this.#context.use(diskMonitor()).report('a payload', target, error)
        throw error
      } finally {
        this.#targets.delete(target)
      }
    })
  }

  /** Cancels all operations and closes all files. */
  async close(): Promise<void> {
    this.#cancelCalls('the node is closed')
    await Promise.all([this.#local.close(), ...[...this.#fetches.values()].map(({ settled }) => settled)])
  }

  #cancelCalls(message: string): void {
    for (const operation of this.#operations) operation.fail(new HearsayError('ERR_CLOSED', message))
  }

  /** Wraps `onProgress`, so that an error in it becomes a warning. */
  #guardProgress(options: FetchOptions): FetchOptions {
    const { onProgress } = options
    if (onProgress === undefined) return options
    return {
      ...options,
      onProgress: bindContext((progress) =>
        guarded(this.#context, 'onProgress', undefined, () => onProgress(progress)),
      ),
    }
  }

  /** Runs an operation that is canceled when the signal aborts, the time is up or the node closes. */
  async #run<T>({ signal, timeoutMs }: WaitOptions, action: (operation: Operation) => Promise<T>): Promise<T> {
    this.handover.state.assertAccepting('share or fetch a payload')
    const operation = new Operation(this.#context.host, signal)
    const onTimeout = (): void =>
      operation.fail(new HearsayError('ERR_TIMEOUT', `the payload was not complete within ${timeoutMs} ms`))
    const cancelTimer = timeoutMs === undefined ? undefined : this.#context.host.schedule(timeoutMs, onTimeout)
    this.#operations.add(operation)
    try {
      operation.throwIfFailed()
      return await action(operation)
    } finally {
      cancelTimer?.()
      operation.dispose()
      this.#operations.delete(operation)
    }
  }

  async #offer(content: Content, operation: Operation, { signal, onProgress }: ShareOptions): Promise<SharedPayload> {
    const { size } = content
    if (size > MAX_BYTES)
      throw new HearsayError('ERR_TOO_LARGE', `the payload is ${size} bytes, which exceeds the limit of ${MAX_BYTES}`)
    const onStep = (bytes: number): void => {
      operation.throwIfFailed()
      onProgress?.({ size, bytes, fetched: 0 })
    }
    const hashes = await operation.race(hashChunks(this.#context.host, content, onStep))
    const manifest = createManifest(size, hashes, sha256)
    const id = payloadId(manifest, sha256)
    await this.#dropIfDamaged(id, operation)
    while (this.#fetches.has(id)) await operation.race(this.#fetches.get(id)?.settled)
    operation.throwIfFailed()
    const existing = this.#local.get(id)
    if (existing !== undefined) {
      const shared = this.#local.open(existing, signal)
      await content.close()
      return shared
    }
    this.#checkCapacity()
    const source = new ContentSource(this.#transfer, content, this.#local.onError)
    this.#context.run(() => this.#exchange.offer(manifest, hashes, source))
    return this.#local.open(this.#local.add(id, content), signal)
  }

  async #fetchInto(id: string, path: string, operation: Operation, options: FetchOptions): Promise<SharedPayload> {
    await this.#dropIfDamaged(id, operation)
    while (this.#fetches.has(id)) await operation.race(this.#fetches.get(id)?.settled)
    const existing = this.#local.get(id)
    if (existing !== undefined) checkSize(id, existing.content.size, options)
    const payload = this.#local.open(existing ?? (await this.#download(id, path, operation, options)), options.signal)
    try {
      if (existing !== undefined) await copyInto(this.#context.host, path, existing, operation, options)
      return payload
    } catch (error) {
      await payload.close()
      throw error
    }
  }

  /** Checks the payloads in `ids`. Stops sharing a payload if its local copy has changed or is gone. */
  #verify(ids: readonly string[]): Promise<void> {
    return this.#run({}, async (operation) => {
      let budget = MAX_REHASHED_BYTES
      for (const id of ids) {
        const content = this.#local.get(id)?.content
        if (content === undefined) continue
        if (!(await operation.race(content.isInPlace().catch(() => false)))) {
          const message = `the file of payload ${id} was modified, moved or removed`
          this.#local.onError(content, new HearsayError('ERR_FILE', message))
        } else if (content.size <= budget) {
          budget -= content.size
          await this.#dropIfDamaged(id, operation)
        }
      }
    })
  }

  /** Rehashes the local copy of a payload, and stops sharing it if the file has been damaged or overwritten. */
  async #dropIfDamaged(id: string, operation: Operation): Promise<void> {
    const content = this.#local.get(id)?.content
    if (content === undefined) return
    try {
      const hashes = await operation.race(hashChunks(this.#context.host, content, () => operation.throwIfFailed()))
      if (payloadId(createManifest(content.size, hashes, sha256), sha256) !== id)
        throw new HearsayError('ERR_CORRUPT', `the local copy of payload ${id} has changed`)
    } catch (error) {
      operation.throwIfFailed()
      this.#local.onError(content, error as HearsayError)
    }
  }

  #download(id: string, path: string, operation: Operation, options: FetchOptions): Promise<LocalPayload> {
    this.#checkCapacity()
    const onReadError = this.#local.onError
    const download = new Download({ id, path, options, operation, context: this.#transfer, onReadError })
    const running = download
      .run()
      .then((content) => this.#local.add(id, content))
      .finally(() => this.#fetches.delete(id))
    this.#fetches.set(id, { download, settled: running.catch(() => {}) })
    return running
  }

  #checkCapacity(): void {
    if (this.#local.size + this.#fetches.size < MAX_PAYLOADS) return
    throw new HearsayError('ERR_BUSY', `the limit of ${MAX_PAYLOADS} open payloads is reached: close some first`)
  }
}

function checkFetch(id: string, path: string, options: FetchOptions): void {
  if (!isPayloadId(checkString('a payload id', id)))
    throw badOption(`invalid payload id "${id}": expected 64 lower-case hexadecimal digits`)
  checkPath(path)
  checkOptions(options, { ...SHARE_OPTION_RULES, idleTimeoutMs: positiveNumbers(), maxBytes: numbers(0) })
}

/** Returns whether an error is a disk fault, rather than a caller's mistake such as a bad path. */
function isDiskFault(error: unknown): boolean {
  const { code, cause } = error as { code?: string; cause?: { code?: string } }
  return code === 'ERR_DISK_FULL' || cause?.code === 'EIO'
}

function checkPath(path: string): void {
  if (checkString('a path', path) === '') throw badOption('the path is empty')
}

/**
 * Copies a locally available payload to another file. Does nothing if `path` is the file that the payload is shared
 * from.
 *
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE`, `ERR_FILE`, or the error that canceled the operation.
 */
async function copyInto(
  host: Host,
  path: string,
  { id, content }: LocalPayload,
  operation: Operation,
  { onProgress }: FetchOptions,
): Promise<void> {
  if (await content.isAt(path)) return
  const { size } = content
  const target = new TargetFile(host, path, { id, size }, operation)
  try {
    await target.begin()
    for (let bytes = 0; bytes < size; bytes += CHUNK_BYTES) {
      operation.throwIfFailed()
      const chunk = bytes / CHUNK_BYTES
      await withChunkBuffer(async (buffer) => target.write(chunk, await content.read(chunk, buffer)))
      onProgress?.({ size, bytes: Math.min(size, bytes + CHUNK_BYTES), fetched: 0 })
    }
    await target.finish()
  } finally {
    await target.close()
  }
}
