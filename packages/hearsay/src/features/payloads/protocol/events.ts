import type { LayerEvent } from '../../../core/event.ts'
import type { Manifest } from './manifest.ts'

/** Emitted when a manifest lookup succeeds. */
export interface BulkFoundEvent extends LayerEvent {
  readonly type: 'bulk-found'
  /** The payload id: the hash of the manifest, in hexadecimal. */
  readonly key: string
  readonly manifest: Manifest
}

/** Emitted when a payload has been fetched and verified completely. */
export interface BulkDoneEvent extends LayerEvent {
  readonly type: 'bulk-done'
  readonly key: string
}

/** The events emitted by the bulk transfer layer. */
export type BulkEvent = BulkFoundEvent | BulkDoneEvent
