import type { LayerEvent } from '../../../../core/event.ts'

/** Emitted when the last pause on a topic ends and the node may publish again. */
export interface ResumedEvent extends LayerEvent {
  readonly type: 'resumed'
  readonly topic: string
}
