import type { LayerEvent, PeerId } from 'hearsay/core'
import type { Publication } from './publication.ts'

/** Emitted when a publication is received for the first time. */
export interface PublicationEvent extends LayerEvent {
  readonly type: 'publication'
  readonly publication: Publication
  /** The peer that sent the publication, or the local node if it is the publisher. */
  readonly from: PeerId
}

/** Emitted when a range of publications is lost: the node requested them, but no peer supplied them. */
export interface PublicationGapEvent extends LayerEvent {
  readonly type: 'publication-gap'
  readonly origin: number
  /** The missing range of sequence numbers, inclusive. */
  readonly first: number
  readonly last: number
}

/** The events emitted by the repair layer. */
export type RepairEvent = PublicationEvent | PublicationGapEvent
