import {
  ENDPOINT_TAGS,
  type EndpointDelta,
  type EndpointDigest,
  type EndpointMessage,
  type EndpointValue,
  GONE,
} from './messages.ts'
import type { EndpointGossipOptions } from './options.ts'

/** The maximum length of a key, in characters. */
export const MAX_KEY_LENGTH = 128
type Bounds = Pick<EndpointGossipOptions, 'maxEndpoints' | 'maxValues' | 'maxValueBytes'>

/** Returns whether a message is within the protocol's bounds. */
export function isValidEndpointMessage(message: EndpointMessage, bounds: Bounds): boolean {
  if (message.tag === ENDPOINT_TAGS.syn) return areDigests(message.digests, bounds)
  const areDeltas =
    message.deltas.length <= bounds.maxEndpoints && message.deltas.every((delta) => isDelta(delta, bounds))
  return areDeltas && (message.tag === ENDPOINT_TAGS.ack2 || areDigests(message.requests, bounds))
}

function areDigests(digests: readonly EndpointDigest[], { maxEndpoints }: Bounds): boolean {
  return digests.length <= maxEndpoints && digests.every(isDigest)
}

function isDigest({ generation, version }: EndpointDigest): boolean {
  return isCount(generation, GONE) && isCount(version, GONE)
}

function isDelta({ generation, base, heartbeat, values }: EndpointDelta, bounds: Bounds): boolean {
  const isNumbered = isCount(generation, GONE) && isCount(base, GONE) && isCount(heartbeat, GONE)
  return isNumbered && values.length <= bounds.maxValues && values.every((value) => isValue(value, bounds))
}

function isValue({ key, value, version }: EndpointValue, { maxValueBytes }: Bounds): boolean {
  return key.length <= MAX_KEY_LENGTH && value.length <= maxValueBytes && isCount(version, GONE - 1)
}

function isCount(number: number, max: number): boolean {
  return Number.isInteger(number) && number >= 0 && number <= max
}
