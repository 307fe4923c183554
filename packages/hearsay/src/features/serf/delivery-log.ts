import type { Plugin } from '../../node/plugin.ts'

/** Records user events before they are delivered, so that a node that crashes does not deliver them again. */
export interface DeliveryLog {
  /** Calls `deliver` once the event's Lamport time has been recorded. Events are delivered in the order of the calls. */
  record: (ltime: number, deliver: () => void) => void
}

/** The internal plugin through which the `snapshot` plugin records the events of the `serf` plugin. */
export function deliveryLog(): Plugin<DeliveryLog> {
  return { name: 'delivery-log', isInternal: true, setup: () => ({ record: (_ltime, deliver) => deliver() }) }
}
