import type { PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'

/** A value has changed, here or elsewhere. */
interface ValueChangedEvent extends Event {
  readonly type: 'value-changed'
  readonly name: string
}

/** A value has what another node had when it was asked, or no other node has it open. */
interface ValueReadyEvent extends Event {
  readonly type: 'value-ready'
  readonly name: string
}

/** What a peer has of a value cannot be merged, or not be sent: the two copies stay apart. */
interface ValueRefusedEvent extends Event {
  readonly type: 'value-refused'
  /** Empty if it could not be read. */
  readonly name: string
  readonly peer: PeerId
  readonly reason: string
}

/** What the layer tells. */
export type ValuesEvent = ValueChangedEvent | ValueReadyEvent | ValueRefusedEvent
