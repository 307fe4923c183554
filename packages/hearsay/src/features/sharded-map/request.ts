/** The state of an operation on the member that has called it. */
import type { TraceContext } from '../../core/trace-context.ts'
import type { RequestOptions } from '../rpc/index.ts'
import type { Attempt, Ticket } from './connections.ts'
import { MAX_COPIED_BYTES } from './protocol/entry.ts'
import { shardOf } from './protocol/shards.ts'
import type { Found, Reply } from './reply.ts'
import type { Member } from './rounds.ts'
import type { Timer } from './timers.ts'
import { type Batch, isRead, type Operation, valueLengthOf } from './wire.ts'

/** The bounds of the delay before a request is sent again. */
export const BACKOFF_MS = { min: 2, max: 500 } as const
/** An empty list. */
export const NONE: readonly never[] = []

/** How an operation waits. */
export interface CallOptions extends RequestOptions {
  /** Whether the operation fails at once if this node knows that it is cut off from the cluster. */
  readonly failsFast?: boolean
  /** Whether the operation neither waits for this node's other operations on the same key, nor makes them wait. */
  readonly isUnordered?: boolean
  /** `run` is called once if the key's owner has been silent for `afterMs`. That does not cancel the operation. */
  readonly fallback?: { readonly afterMs: number; run(): void }
}

/** What a read has found, the encoded sum of `increment` or `count`, or whether the condition of another write has held. */
export type Response = Found | undefined | string | boolean

/** One operation of the application. */
export class Call {
  readonly key: string
  readonly operation: Operation
  readonly options: CallOptions
  readonly trace: TraceContext | undefined
  readonly resolve: (response: Response) => void
  readonly reject: (error: Error) => void
  /** The time of the batch with which the call has started. */
  startedAt = 0
  /** The key's queue, if this call had to wait for an earlier call. The call stays in the queue until it ends. */
  queue: Set<Call> | undefined
  /** The request that has the call, and the position of the operation that answers it there. */
  request: Request | undefined
  position = 0
  timer: Timer | undefined
  onAbort: (() => void) | undefined
  hasFallenBack = false
  hasEnded = false

  constructor(
    key: string,
    operation: Operation,
    options: CallOptions,
    trace: TraceContext | undefined,
    resolve: Call['resolve'],
    reject: Call['reject'],
  ) {
    this.key = key
    this.operation = operation
    this.options = options
    this.trace = trace
    this.resolve = resolve
    this.reject = reject
  }
}

/** A batch of calls on one key. The calls take effect together, and only once even if the request is retried. */
export class Request implements Batch, Member {
  readonly first: Call
  readonly shard: number
  readonly calls: Call[]
  /** Consecutive reads of one type share one operation. */
  readonly operations: Operation[]
  slot = 0
  sequence = 0
  isRetry = false
  /** Whether the key's later calls wait for this request. */
  readonly isOrdered: boolean
  /** When a write was first sent, by the clock that also advances during a pause. */
  sentAt = 0
  /** The number of calls that have not ended. */
  openCalls = 1
  queue: Set<Call> | undefined
  rounds: Member['rounds']
  round = 0
  /** The attempts in flight, one per member. Only a read is sent to several members at once. */
  attempts: readonly RequestAttempt[] = NONE
  /** The members that have declined or failed to serve the request since the last backoff. */
  refusals: readonly string[] = NONE
  backoffMs: number = BACKOFF_MS.min
  timer: Timer | undefined
  /** A request is `answered` while it only keeps the key's next one from starting. */
  state: 'open' | 'answered' | 'finished' = 'open'

  constructor(first: Call, isOrdered: boolean) {
    this.first = first
    this.shard = shardOf(first.key)
    this.calls = [first]
    this.operations = [first.operation]
    this.isOrdered = isOrdered
    first.request = this
    first.position = 0
  }

  /** Makes the next request from the front of a key's queue. A request that starts with a read has no other operation. */
  static next(queue: Set<Call>, maxOperations: number): Request {
    const waiting = queue.values()
    const request = new Request(waiting.next().value as Call, true)
    const { calls, operations } = request
    let bytes = valueLengthOf(request.first.operation)
    for (const call of waiting) {
      const last = operations.at(-1) as Operation
      const sharesRead = isRead(last) && call.operation.type === last.type
      const isFull = isRead(request.first.operation) || operations.length === maxOperations || bytes > MAX_COPIED_BYTES
      if (isFull && !sharesRead) break
      if (!sharesRead) operations.push(call.operation)
      bytes += valueLengthOf(call.operation)
      call.request = request
      call.position = operations.length - 1
      request.openCalls = calls.push(call)
    }
    request.queue = queue
    return request
  }
}

/** A request on its way to one member. */
export class RequestAttempt implements Attempt {
  readonly request: Request
  readonly member: string
  ticket: Ticket = 0
  readonly #onReply: (attempt: RequestAttempt, reply: Reply) => void

  constructor(request: Request, member: string, onReply: (attempt: RequestAttempt, reply: Reply) => void) {
    this.request = request
    this.member = member
    this.#onReply = onReply
  }

  onReply(reply: Reply): void {
    this.#onReply(this, reply)
  }
}
