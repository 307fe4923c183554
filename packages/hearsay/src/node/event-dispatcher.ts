import type { EventEmitter } from 'node:events'
import type { Logger, NodeEvent, NodeEvents, NodeWarning } from './api.ts'
import type { MemberHistoryLog } from './diagnosis/member-history-log.ts'
import { emitEvent } from './emit-event.ts'
import { EventStream, type EventStreamOptions } from './event-stream.ts'
import { transportWarning } from './member-warnings.ts'
import { safely } from './safely.ts'
import { WarningRateLimiter } from './warning-rate-limiter.ts'

/** Delivers a node's events to its listeners, its event streams and its member history. */
export class EventDispatcher {
  readonly #node: EventEmitter<NodeEvents>
  readonly #clock: () => number
  readonly #logger: Logger | undefined
  readonly #history: MemberHistoryLog
  readonly #warnings: WarningRateLimiter
  readonly #streams = new Set<EventStream>()

  /** @param clock - Returns milliseconds since the Unix epoch. */
  constructor(
    node: EventEmitter<NodeEvents>,
    clock: () => number,
    logger: Logger | undefined,
    history: MemberHistoryLog,
  ) {
    this.#node = node
    this.#clock = clock
    this.#logger = logger
    this.#history = history
    this.#warnings = new WarningRateLimiter(clock)
  }

  dispatch(event: Exclude<NodeEvent, { readonly type: 'gap' }>): void {
    this.#history.onEvent(event)
    for (const stream of this.#streams) stream.push(event)
    safely(() => emitEvent(this.#node, event))
    if (event.type === 'transport' && !event.isUp) this.warn(transportWarning(event.member, event.transport))
  }

  /** Logs and emits a warning, at most once a minute per peer and code. */
  warn(warning: NodeWarning): void {
    if (!this.#warnings.allows(warning)) return
    this.#logger?.warn({ ...warning }, warning.message)
    this.dispatch({ type: 'warning', at: this.#clock(), warning })
  }

  /** Returns a stream of all future events. */
  stream(options: EventStreamOptions): EventStream {
    const stream = new EventStream(options, (ended) => this.#streams.delete(ended))
    if (options.signal?.aborted !== true) this.#streams.add(stream)
    return stream
  }

  endStreams(): void {
    for (const stream of [...this.#streams]) stream.end()
  }
}
