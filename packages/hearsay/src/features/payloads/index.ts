import { checkNoOptions } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import type { Handle } from '../../plugin-api/handle.ts'
import type { FetchOptions, PayloadOfferHandler, PayloadStats, ShareOptions } from './payload-api.ts'
import { Payloads } from './payloads.ts'
import type { SharedPayload } from './shared-payload.ts'

export type {
  FetchOptions,
  PayloadOfferHandler,
  PayloadStats,
  ShareOptions,
} from './payload-api.ts'
export { SharedPayload } from './shared-payload.ts'

/** The methods that {@link payloads} adds to a node. */
export interface PayloadsApi {
  /**
   * Shares a file or byte array, so that other members can {@link fetch} it. Sharing stops when the returned handle is
   * closed. Send the handle's `id` to the other members, for example on a topic.
   *
   * @param pathOrBytes - A file path or bytes, at most 110 GiB. The content must not change while it is shared.
   * @throws {HearsayError} `ERR_NO_SUCH_FILE` or `ERR_FILE` if the file cannot be read. Also `ERR_TOO_LARGE`,
   *   `ERR_BUSY`, `ERR_ABORTED` or `ERR_CLOSED`.
   * @example
   * const { id } = await node.share(new Uint8Array(1_000_000))
   * await node.topic('models').publish(id)
   */
  share(pathOrBytes: string | Uint8Array, options?: ShareOptions): Promise<SharedPayload>

  /**
   * Downloads a shared payload to a file. The data can come from any member that has all or part of the payload. After
   * the download, this node shares the payload too.
   *
   * The data is kept in the file `<path>.part` until the download is complete and its hash has been verified. An
   * interrupted download resumes where it stopped. If another node or process is fetching to the same path, the call
   * waits for that fetch.
   *
   * @param id - The id returned by {@link share}.
   * @throws {HearsayError} `ERR_UNAVAILABLE` if no member has the payload; `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or
   *   `ERR_FILE` if the file cannot be written. Also `ERR_TOO_LARGE`, `ERR_BAD_OPTION`, `ERR_BUSY`, `ERR_ABORTED` or
   *   `ERR_CLOSED`.
   * @example
   * for await (const { payload } of node.topic('models')) {
   *   await node.fetch(Buffer.from(payload).toString(), 'model.bin')
   * }
   */
  fetch(id: string, path: string, options?: FetchOptions): Promise<SharedPayload>

  /**
   * Registers a handler for payload offers. If a leaving member holds the only copy of a payload, it offers the payload
   * to its peers. If every node has a handler, payloads survive even when all nodes are replaced.
   *
   * @param handler - Called for each offer. To accept the offer, fetch the payload and return the promise. The offer
   *   counts as accepted if this node is sharing the payload by the time the handler finishes. An exception declines
   *   the offer, and emits the warning `ERR_CALLBACK`.
   * @returns A handle whose `close()` removes the handler.
   * @throws {HearsayError} `ERR_BUSY` if the node already has a handler; `ERR_BAD_OPTION`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * node.acceptPayloads(({ id }) => node.fetch(id, `/var/lib/models/${id}`, { maxBytes: 2 ** 30 }))
   */
  acceptPayloads(handler: PayloadOfferHandler, options?: { readonly signal?: AbortSignal | undefined }): Handle
}

/** The fields that {@link payloads} adds to `node.stats()`. */
export interface PayloadsStats {
  readonly payloads: PayloadStats
}

/**
 * Adds peer-to-peer transfers for data that is too large for a message, such as files. Only members with this plugin
 * participate.
 *
 * @example
 * import { payloads } from 'hearsay/plugins'
 *
 * const node = await createNode({ plugins: [payloads()] })
 * const { id } = await node.share(new Uint8Array(1_000_000))
 */
export function payloads(...none: []): Plugin<PayloadsApi, never, PayloadsStats> {
  checkNoOptions('payloads', none, 'node.share() or node.fetch()')
  return {
    name: 'payloads',
    setup(context) {
      const transfers = new Payloads(context)
      context.stats(() => ({ payloads: transfers.stats() }))
      context.hook('close', () => transfers.close())
      return {
        share: (pathOrBytes, options = {}) => transfers.share(pathOrBytes, options),
        fetch: (id, path, options = {}) => transfers.fetch(id, path, options),
        acceptPayloads: (handler, options = {}) => transfers.handover.accept(handler, options),
      }
    },
  }
}
