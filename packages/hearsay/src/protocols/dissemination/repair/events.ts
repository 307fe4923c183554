import type { PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Publication } from './publication.ts'

/** Emitted when a publication is received for the first time. */
export interface PublicationEvent extends LayerEvent {
  readonly type: 'publication'
  readonly publication: Publication
  /** The peer it was received from, or the local node for its own publications. */
  readonly from: PeerId
  /** The hop count, or `undefined` if the publication was recovered by repair. */
  readonly hops: number | undefined
  /** All of the publisher's messages on the topic up to this sequence number have arrived or been declared lost. */
  readonly through: number
}

/** Emitted when a range of publications is lost: none of the peers that were asked still had them. */
export interface PublicationGapEvent extends LayerEvent {
  readonly type: 'publication-gap'
  readonly topic: string
  readonly origin: number
  /** The publisher's name, or an empty string if none of its messages has arrived. */
  readonly publisher: string
  /** The missing range of sequence numbers, inclusive. */
  readonly first: number
  readonly last: number
  /** See {@link PublicationEvent}. */
  readonly through: number
}

/** Emitted after the first digest from a peer. From then on, missed publications are repaired or reported as gaps. */
export interface RepairReadyEvent extends LayerEvent {
  readonly type: 'repair-ready'
}

/** The events emitted by the repair layer. */
export type RepairEvent = PublicationEvent | PublicationGapEvent | RepairReadyEvent
