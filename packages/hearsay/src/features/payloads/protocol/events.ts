import type { LayerEvent } from '../../../core/event.ts'
import type { Manifest } from './manifest.ts'

/** Emitted when a manifest lookup succeeds. */
export interface PayloadFoundEvent extends LayerEvent {
  readonly type: 'payload-found'
  /** The payload id: the hash of the manifest, in hexadecimal. */
  readonly key: string
  readonly manifest: Manifest
}

/** Emitted when a payload has been fetched and verified completely. */
export interface PayloadDoneEvent extends LayerEvent {
  readonly type: 'payload-done'
  readonly key: string
}

/** The events emitted by the payload transfer layer. */
export type PayloadsEvent = PayloadFoundEvent | PayloadDoneEvent
