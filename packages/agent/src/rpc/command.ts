import type { HearsayNode } from 'hearsay'
import type { GoCodec } from 'hearsay-common/msgpack'
import type { InfoResponse } from '../http/responses.ts'
import type { RecentLog } from '../log/recent-log.ts'
import type { RpcAccess } from './access.ts'
import type { ClientStreams } from './client-streams.ts'
import type { PendingRpcQueries } from './pending-queries.ts'

/** The parts of the agent that the RPC commands use. */
export interface RpcTarget {
  readonly node: HearsayNode
  readonly log: RecentLog
  info(): InfoResponse
  /** Leaves the cluster, then stops the agent. Resolves once the leave has been broadcast. */
  leave(): Promise<unknown>
}

/** The per-connection state that commands can access. */
export interface RpcClient {
  readonly agent: RpcTarget
  readonly access: RpcAccess
  readonly streams: ClientStreams
  readonly queries: PendingRpcQueries
}

/** The result of a command. */
export interface RpcResponse<Body> {
  /** An error message. Default: none. */
  readonly error?: string
  /**
   * The response body. Clients expect a body even after an error, so the default is an empty body (Go's zero value).
   */
  readonly body?: Body
  /** Runs after the response has been written. Start a stream here, so that its records follow the response. */
  readonly after?: () => void
}

/** A command of Serf's RPC protocol. */
export interface RpcCommand<Request extends object = object, Body extends object = object> {
  /** The codec of the request body, if the command has one. */
  readonly request?: GoCodec<Request>
  /** The codec of the response body, if the command has one. */
  readonly body?: GoCodec<Body>
  /** Runs the command. If the command throws, the error's message is sent to the client. */
  run(client: RpcClient, request: Request, seq: number): RpcResponse<Body> | Promise<RpcResponse<Body>>
}
