import type { Readable } from 'node:stream'

/** One endpoint of the Consul-compatible API. */
export interface ConsulRoute {
  readonly methods: readonly ('GET' | 'PUT' | 'POST' | 'DELETE')[]
  /**
   * The route's path. A path that ends with a slash, such as `/v1/kv/`, matches as a prefix. The longest match wins.
   */
  readonly path: string
  /** The largest request body, in bytes. Default: 512 KiB. */
  readonly maxBodyBytes?: number
  /** Whether `?dc=` forwards the request to another datacenter. If false, `?dc=` is ignored. */
  readonly isForwarded?: boolean
  handle(request: ConsulRequest): ConsulResponse | Promise<ConsulResponse>
}

/** A request whose body has been read. It comes from an HTTP client or from another datacenter. */
export interface ConsulRequest {
  readonly method: string
  /** The request target as it was received: the path and the query. */
  readonly url: string
  /** The percent-decoded path after the route's prefix. */
  readonly rest: string
  readonly query: URLSearchParams
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: Buffer
  readonly isLoopback: boolean
  /**
   * The client that is charged for this request's CPU time. All requests from other datacenters count as one client.
   */
  readonly client?: string | undefined
  readonly permissions: Permissions
  /**
   * Aborts when the client disconnects or the agent stops. The signal outlives the request, so remove your listeners
   * when done.
   */
  readonly signal: AbortSignal
}

/** The response to a {@link ConsulRequest}. The response is empty if neither `json` nor `body` is set. */
export interface ConsulResponse {
  /** Default: 200. */
  readonly status?: number
  readonly headers?: Readonly<Record<string, string>>
  /** The body, which is serialized as JSON. A bigint is written as a JSON number, without losing digits. */
  readonly json?: unknown
  /** The response body, sent unchanged. The default content type is `text/plain`. */
  readonly body?: string | Uint8Array | Readable
}

/** The kinds of resource that ACL rules cover. */
export type AclResource = 'service' | 'node' | 'kv' | 'session' | 'event' | 'agent' | 'operator'

/** The permissions of a request's token. Write access includes read access. */
export interface Permissions {
  /** The ACL rules. Another agent can recreate the permissions with `new RulePermissions(rules, tokenName)`. */
  readonly rules: readonly string[]
  /** The name of the token, or undefined if the request has none. */
  readonly tokenName: string | undefined
  allows(resource: AclResource, name: string, access: 'read' | 'write'): boolean
  /** @throws ConsulError 403 if {@link allows} is false. */
  require(resource: AclResource, name: string, access: 'read' | 'write'): void
}

/** An error that is sent in Consul's format: an HTTP status, and the message as plain text. */
export class ConsulError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.name = 'ConsulError'
    this.status = status
  }
}

/** Consul's limit on the body of a request, and therefore on the value of a key. */
export const DEFAULT_MAX_BODY_BYTES = 524_288
