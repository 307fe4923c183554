import type { EventEmitter } from 'node:events'
import type { Logger, NodeEvent, NodeEvents, NodeWarning } from './api.ts'
import type { Chronicle } from './diagnosis/chronicle.ts'
import { emitEvent } from './emit-event.ts'
import { EventStream, type EventStreamOptions } from './event-stream.ts'
import { planeWarning } from './member-warnings.ts'
import { safely } from './safely.ts'
import { WarningGate } from './warning-gate.ts'

/** Tells a node's events to its listeners and to the readers of its streams. */
export class Announcer {
  readonly #node: EventEmitter<NodeEvents>
  readonly #clock: () => number
  readonly #logger: Logger | undefined
  readonly #chronicle: Chronicle
  readonly #warnings: WarningGate
  readonly #streams = new Set<EventStream>()

  /** @param clock milliseconds since the epoch */
  constructor(node: EventEmitter<NodeEvents>, clock: () => number, logger: Logger | undefined, chronicle: Chronicle) {
    this.#node = node
    this.#clock = clock
    this.#logger = logger
    this.#chronicle = chronicle
    this.#warnings = new WarningGate(clock)
  }

  tell(event: Exclude<NodeEvent, { readonly type: 'gap' }>): void {
    this.#chronicle.onEvent(event)
    for (const stream of this.#streams) stream.push(event)
    safely(() => emitEvent(this.#node, event))
    if (event.type === 'plane' && !event.isUp) this.warn(planeWarning(event.member, event.plane))
  }

  /** Logs and tells a warning, unless the same was told a moment ago. */
  warn(warning: NodeWarning): void {
    if (!this.#warnings.passes(warning)) return
    this.#logger?.warn({ ...warning }, warning.message)
    this.tell({ type: 'warning', at: this.#clock(), warning })
  }

  /** Events from now on. */
  stream(options: EventStreamOptions): EventStream {
    const stream = new EventStream(options, (ended) => this.#streams.delete(ended))
    if (options.signal?.aborted !== true) this.#streams.add(stream)
    return stream
  }

  endStreams(): void {
    for (const stream of [...this.#streams]) stream.end()
  }
}
