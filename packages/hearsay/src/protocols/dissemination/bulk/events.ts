import type { Event } from '../../../core/event.ts'
import type { Manifest } from './manifest.ts'

/** The manifest of a payload that was looked for is here. */
export interface BulkFoundEvent extends Event {
  readonly type: 'bulk-found'
  /** What the payload is called by: the hash of its manifest, in hexadecimal. */
  readonly key: string
  readonly manifest: Manifest
}

/** All of a payload is here, and checked. */
export interface BulkDoneEvent extends Event {
  readonly type: 'bulk-done'
  readonly key: string
}

/** What the layer tells. */
export type BulkEvent = BulkFoundEvent | BulkDoneEvent
