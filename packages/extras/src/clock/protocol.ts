import { FLOAT, list, type Protocol, record, UINT } from 'hearsay/core'
import type { ClockReading } from './reading.ts'

/** The maximum number of reference members. One datagram can hold this many clock readings. */
export const MAX_REFERENCES = 31

/** The message types of the clock protocol. */
export const CLOCK_TAGS = { request: 0, response: 1 } as const

/**
 * A reference member's wall-clock time, relayed in a response. `timeMs` is the reference's time at the moment the
 * response is sent.
 */
export interface RelayedReading {
  /** The hash of the reference's name. */
  readonly key: number
  readonly timeMs: number
  readonly errorMs: number
  /** The time since the reference member read its own clock. */
  readonly ageMs: number
}

/** A response, with three of NTP's four timestamps (RFC 5905, section 8). */
export interface ClockResponse {
  readonly tag: typeof CLOCK_TAGS.response
  /** When the request was sent (NTP's T1), copied from the request. */
  readonly sentAt: number
  /** How long the responder held the request (NTP's T3 − T2), measured with the responder's monotonic clock. */
  readonly heldMs: number
  /** When the response was sent (NTP's T3), by the responder's wall clock. */
  readonly timeMs: number
  readonly readings: readonly RelayedReading[]
}

/** A message of the clock protocol. `sentAt` is a reading of the requester's monotonic clock. */
export type ClockMessage = { readonly tag: typeof CLOCK_TAGS.request; readonly sentAt: number } | ClockResponse

/**
 * An event of the clock protocol: a peer's clock was measured, the cluster time was recomputed, or invalid input was
 * dropped.
 */
export type ClockEvent =
  | { readonly type: 'sample'; readonly peer: number; readonly reading: ClockReading }
  | { readonly type: 'updated' }
  | { readonly type: 'invalid' }

const READING = record<RelayedReading>({ key: UINT, timeMs: FLOAT, errorMs: FLOAT, ageMs: FLOAT })

/** The wire protocol of clock-offset estimation. */
export const CLOCK_PROTOCOL: Protocol<ClockMessage, ClockEvent> = {
  name: 'clock',
  id: 47,
  version: 1,
  tags: CLOCK_TAGS,
  codecs: {
    [CLOCK_TAGS.request]: record({ sentAt: FLOAT }),
    [CLOCK_TAGS.response]: record({
      sentAt: FLOAT,
      heldMs: FLOAT,
      timeMs: FLOAT,
      readings: list(READING, MAX_REFERENCES),
    }),
  },
  isFirstHand: (message) => message.tag === CLOCK_TAGS.request || message.readings.length === 0,
  trafficClass: () => 'control',
}
