/** The methods that the rpc plugin adds to a node. */
export interface RpcApi {
  /**
   * Registers the handler for a method that members call with {@link request}. Handlers run concurrently.
   *
   * @param method - 1 to 128 bytes of UTF-8.
   * @returns A function that removes the handler. Requests that are running finish.
   * @throws {HearsayError} `ERR_BAD_OPTION` for an invalid name, or if the method already has a handler; `ERR_CLOSED`.
   * @example
   * node.handle('echo', (payload, { from }) => `${from} said ${Buffer.from(payload).toString()}`)
   */
  handle(method: string, handler: RequestHandler): () => void
  /**
   * Calls a method on one member, which may be this node, and resolves with the response.
   *
   * The handler runs at most once: hearsay never retries. After `ERR_MEMBER_LOST`, `ERR_TIMEOUT`, `ERR_ABORTED` or
   * `ERR_CLOSED`, it may or may not have run.
   *
   * @param member - A member or its name.
   * @param payload - A string (sent as UTF-8) or bytes, at most 16 MiB. Default: empty.
   * @throws {RemoteError} If the handler throws. The error keeps its `code` and `message`.
   * @throws {HearsayError} `ERR_NO_SUCH_MEMBER`; `ERR_UNAVAILABLE` if the member is down or unreachable;
   *   `ERR_UNSUPPORTED` if it is not a hearsay node; `ERR_NO_HANDLER`; `ERR_BUSY` if it is running too many requests;
   *   `ERR_MEMBER_LOST` if it fails, restarts or disconnects during the request; `ERR_TIMEOUT`; `ERR_TOO_LARGE`;
   *   `ERR_BAD_OPTION`; `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const response = await node.request('db-1', 'echo', 'hello', { timeoutMs: 2000 })
   * console.log(Buffer.from(response).toString())
   */
  request(
    member: string | { readonly name: string },
    method: string,
    payload?: string | Uint8Array,
    options?: RequestOptions,
  ): Promise<Uint8Array>
}

/** Handles a request. The response is a string (sent as UTF-8), bytes or nothing, and at most 16 MiB. */
export type RequestHandler = (payload: Uint8Array, context: RequestContext) => HandlerResult | Promise<HandlerResult>

/** The response of a {@link RequestHandler}. */
export type HandlerResult = string | Uint8Array | undefined | void

/** The details of a request that is being handled. */
export interface RequestContext {
  /** The name of the calling member. */
  readonly from: string
  /** Aborted when the response is no longer needed: the caller timed out, aborted or failed, or this node closed. */
  readonly signal: AbortSignal
}

/** Options for `node.request()`. */
export interface RequestOptions {
  /** Rejects the request with `ERR_ABORTED`, and aborts the handler's signal. */
  readonly signal?: AbortSignal
  /** How long to wait for the response, in milliseconds, including the time to connect and send. Default: 30000. */
  readonly timeoutMs?: number
}

/** The rpc part of `node.stats()`. */
export interface RpcStats {
  /** The requests that this node has made, and how many of them were rejected. */
  readonly requests: number
  readonly failed: number
  /** This node's requests that are waiting for a response. */
  readonly pending: number
  /** The requests that this node has passed to a handler, and how many of them are still running. */
  readonly handled: number
  readonly running: number
}

/**
 * An error that a handler on another member threw.
 *
 * @example
 * try {
 *   await node.request('db-1', 'get-user', '42')
 * } catch (error) {
 *   if (error instanceof RemoteError && error.code === 'ERR_NO_SUCH_USER') console.log('not found')
 *   else throw error
 * }
 */
export class RemoteError extends Error {
  /** The `code` of the original error, as a string, or `ERR_REMOTE` if it had none. */
  readonly code: string
  /** The name of the member that ran the handler. */
  readonly member: string
  readonly method: string

  constructor(code: string, message: string, member: string, method: string) {
    super(message)
    this.name = 'RemoteError'
    this.code = code
    this.member = member
    this.method = method
  }
}
