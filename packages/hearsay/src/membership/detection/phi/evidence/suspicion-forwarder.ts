import type { LayerEvent } from '../../../../core/event.ts'
import type { Layer } from '../../../../core/layer.ts'
import type { SuspicionSink } from '../../../../core/ports.ts'
import type { AccrualEvent } from '../heartbeats/protocol.ts'

/**
 * Forwards heartbeat suspicions to SWIM, which handles them like any other suspicion.
 *
 * @example
 * const forwarder = new SuspicionForwarder(swim) // add it to the stack above the heartbeats
 */
export class SuspicionForwarder implements Layer {
  readonly #membership: SuspicionSink

  constructor(membership: SuspicionSink) {
    this.#membership = membership
  }

  start(): void {}

  onMessage(): void {}

  onTimer(): void {}

  onEvent(event: LayerEvent): void {
    const accrualEvent = event as AccrualEvent
    if (accrualEvent.type === 'accrual-suspect') this.#membership.suspect(accrualEvent.peer)
    else if (accrualEvent.type === 'accrual-trust') this.#membership.reportActive(accrualEvent.peer) // the suspect message may have been lost
  }
}
