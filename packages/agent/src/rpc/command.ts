import type { Kind } from '../../../hearsay/src/codec/msgpack/kinds.ts'
import type { InfoAnswer } from '../http/shapes.ts'
import type { HearsayNode } from '../../../hearsay/src/node/hearsay-node.ts'
import type { RecentLog } from '../log/recent-log.ts'
import type { Access } from './access.ts'
import type { ClientStreams } from './client-streams.ts'
import type { OpenQueries } from './open-queries.ts'

/** What the commands need of their agent. */
export interface RpcTarget {
  readonly node: HearsayNode
  readonly log: RecentLog
  info(): InfoAnswer
  /** Leaves the cluster, then ends the agent. Resolves when the leave was told. */
  leave(): Promise<void>
}

/** One client, as its commands see it. */
export interface RpcClient {
  readonly agent: RpcTarget
  readonly access: Access
  readonly streams: ClientStreams
  readonly queries: OpenQueries
}

/** What a command answers. */
export interface Answer<Body> {
  /** What went wrong, for people. Default: nothing. */
  readonly error?: string
  /** What stands behind the header, with an error too: clients wait for it. Default: an empty one. */
  readonly body?: Body
  /** Done once the answer is on its way: records must come behind it. */
  readonly after?: () => void
}

/** A command of Serf's clients. */
export interface Command<Request extends object = object, Body extends object = object> {
  /** What stands behind the request's header; undefined if nothing does. */
  readonly request?: Kind<Request>
  /** What stands behind the answer's header; undefined if nothing does. */
  readonly body?: Kind<Body>
  /** What it throws is told to the client. */
  run(client: RpcClient, request: Request, seq: number): Answer<Body> | Promise<Answer<Body>>
}
