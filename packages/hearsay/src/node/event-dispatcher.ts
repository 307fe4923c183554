import type { EventEmitter } from 'events'
import { checkOptions, type NodeWarning, STRINGS, WarningRateLimiter } from 'hearsay-common'
import { safely, STREAM_OPTION_RULES } from 'hearsay-common/io'
import type { BaseNodeEvent, Logger } from './api.ts'
import { EventStream, type EventStreamOptions } from './event-stream.ts'
import type { PluginEvent } from './plugin.ts'

/** Delivers a node's events to its plugins, its event streams and its listeners. */
export class EventDispatcher {
  readonly #emitter: EventEmitter
  readonly #clock: () => number
  readonly #logger: Logger | undefined
  readonly #warnings: WarningRateLimiter
  readonly #plugins: ((event: BaseNodeEvent) => void)[] = []
  readonly #streams = new Set<EventStream<BaseNodeEvent>>()
  /** Defers an action until the protocol layers have returned. Used for actions that run the application's code. */
  readonly #later: (action: () => void) => void
  readonly #onError: (error: unknown) => void

  /**
   * @param clock - Returns milliseconds since the Unix epoch.
   * @param onError - Receives errors thrown by plugins. Errors thrown by the application's listeners are rethrown.
   */
  constructor(
    emitter: EventEmitter,
    clock: () => number,
    logger: Logger | undefined,
    later: (action: () => void) => void,
    onError: (error: unknown) => void,
  ) {
    this.#onError = onError
    this.#emitter = emitter
    this.#clock = clock
    this.#logger = logger
    this.#later = later
    this.#warnings = new WarningRateLimiter(clock)
  }

  /** Returns whether the application would see an event of this type. */
  isObserved(type: string): boolean {
    return this.#streams.size > 0 || this.#emitter.listenerCount(type) > 0
  }

  /** Emits an event. Each property except `type` becomes one listener argument, in property order. */
  dispatch<E extends PluginEvent>({ type, ...fields }: E): void {
    const event = { type, at: this.#clock(), ...fields } as unknown as BaseNodeEvent
    for (const listener of this.#plugins) {
      try {
        listener(event)
      } catch (error) {
        this.#onError(error)
      }
    }
    for (const stream of this.#streams) stream.push(event)
    safely(() => this.#emitter.emit(type, ...Object.values(fields)))
  }

  /** Logs and emits a warning, at most once a minute per peer and code. */
  warn(warning: NodeWarning): void {
    if (!this.#warnings.allows(warning)) return
    this.#later(() => {
      safely(() => this.#logger?.warn({ ...warning }, warning.message))
      this.dispatch({ type: 'warning', warning })
    })
  }

  addPluginListener(listener: (event: BaseNodeEvent) => void): void {
    this.#plugins.push(listener)
  }

  /** Returns a stream of all future events. */
  stream(options: EventStreamOptions<BaseNodeEvent>): EventStream<BaseNodeEvent> {
    checkOptions(options, { ...STREAM_OPTION_RULES, types: STRINGS })
    const stream = new EventStream<BaseNodeEvent>(options, () => this.#streams.delete(stream))
    if (options.signal?.aborted !== true) this.#streams.add(stream)
    return stream
  }

  endStreams(): void {
    for (const stream of [...this.#streams]) stream.end()
  }
}
