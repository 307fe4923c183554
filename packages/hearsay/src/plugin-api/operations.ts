import type { TracingChannel } from 'diagnostics_channel'
import type { TraceContext } from '../core/trace-context.ts'
import type { BaseNode } from '../node/base-node.ts'

/** The fields that every operation has. */
export interface BaseOperation {
  readonly node: BaseNode
  /**
   * The operation's trace context. For an incoming operation, it comes from the sender. For an outgoing operation, you
   * can set it in a subscriber of the `start` channel. The trace context is then sent to the receiver.
   */
  traceContext?: TraceContext | undefined
  /**
   * Wraps the operation, for example to make a span active. A `start` subscriber may set it. The function must call
   * `run` exactly once, synchronously, and return its result.
   */
  around?: (<T>(run: () => T) => T) | undefined
  /** The operation's result. Set when the operation has succeeded. */
  result?: unknown
  /** The operation's error. Set when the operation has failed. */
  error?: unknown
}

/**
 * Maps each `node:diagnostics_channel` tracing channel to the type of object that hearsay publishes on it.
 *
 * @example
 * import { subscribe } from 'node:diagnostics_channel'
 * subscribe('tracing:hearsay:publish:start', (operation) => console.log((operation as Operations['hearsay:publish']).topic))
 */
export interface Operations {
  /** A call of `topic.publish()` or `node.broadcast()`. For a broadcast, `topic` is empty. */
  'hearsay:publish': BaseOperation & { readonly topic: string; readonly bytes: number }
  /** A call of a topic's `message` listener. */
  'hearsay:message': BaseOperation & {
    readonly topic: string
    readonly bytes: number
    readonly id: string
    readonly from: string
  }
  /** A call of `node.request()`. */
  'hearsay:request': BaseOperation & { readonly method: string; readonly member: string }
  /** A call of a handler of `node.handle()`. */
  'hearsay:handle': BaseOperation & { readonly method: string; readonly from: string }
  /** A call of `ring.request()`, with all of its redirects and retries. For a sharded map, `key` is empty. */
  'hearsay:ring-request': BaseOperation & { readonly ring: string; readonly key: string }
  /** A call of a ring's `handle` function. For a sharded map, `key` is empty. */
  'hearsay:ring-handle': BaseOperation & { readonly ring: string; readonly key: string; readonly from: string }
  /**
   * One attempt by `forwardToOwner()` to forward a request. The operation carries the request's trace context. It ends
   * when the response starts.
   */
  'hearsay:forward': BaseOperation & {
    readonly method: string
    readonly member: string
    readonly host: string
    readonly port: number
  }
}

/** The tracing channel of one kind of operation. It has no subscribers in a browser. */
export class OperationChannel<Name extends keyof Operations> {
  readonly #channel: TracingChannel<object, object> | undefined

  constructor(name: Name) {
    this.#channel = globalThis.process?.getBuiltinModule?.('diagnostics_channel')?.tracingChannel(name)
  }

  /**
   * Whether the channel has subscribers. Check this before building an operation object, to avoid a needless
   * allocation.
   */
  get hasSubscribers(): boolean {
    if (this.#channel === undefined) return false
    const { start, end, asyncStart, asyncEnd, error } = this.#channel
    return (
      start.hasSubscribers ||
      end.hasSubscribers ||
      asyncStart.hasSubscribers ||
      asyncEnd.hasSubscribers ||
      error.hasSubscribers
    )
  }

  /** Traces `run`. Behaves like `tracePromise()` if `run` returns a promise, and like `traceSync()` otherwise. */
  trace<T>(operation: Operations[Name], run: (operation: Operations[Name]) => T): T {
    const { start, end, asyncStart, asyncEnd, error: failed } = this.#channel as TracingChannel<object, object>
    const onError = (error: unknown): never => {
      operation.error = error
      failed.publish(operation)
      throw error
    }
    const onSettled = (): void => {
      asyncStart.publish(operation)
      asyncEnd.publish(operation)
    }
    const traced = (): T => {
      try {
        const result = operation.around === undefined ? run(operation) : operation.around(() => run(operation))
        if (!(result instanceof Promise)) return (operation.result = result)
        return result.then((value: unknown) => (operation.result = value), onError).finally(onSettled) as T
      } catch (error) {
        return onError(error)
      } finally {
        end.publish(operation)
      }
    }
    return start.runStores(operation, traced)
  }
}
