import type { Event } from '../../../core/event.ts'

/** Nobody asks this node any more to publish nothing on a topic. */
export interface ResumedEvent extends Event {
  readonly type: 'resumed'
  readonly topic: string
}
