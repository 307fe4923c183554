import { varintLength, VarintReader, writeVarint } from 'hearsay-common'

/** A broadcast message with its position in its publisher's sequence. */
export interface Publication {
  /** The publisher's random id, chosen when it first publishes. The id changes when the node restarts. */
  readonly origin: number
  /** Starts at 1. */
  readonly sequence: number
  /**
   * The sequence number of the publisher's oldest message that has not expired. When a node discovers the publisher, it
   * requests messages starting at this number.
   */
  readonly floor: number
  readonly body: Uint8Array
}

/** Encodes a publication as three varints (origin, sequence, and sequence minus floor), followed by the body. */
export function encodePublication({ origin, sequence, floor, body }: Publication): Uint8Array {
  const numbers = [origin, sequence, sequence - floor]
  const bytes = new Uint8Array(numbers.reduce((size, number) => size + varintLength(number), body.length))
  let at = 0
  for (const number of numbers) at = writeVarint(number, bytes, at)
  bytes.set(body, at)
  return bytes
}

/** Decodes a publication, or returns `undefined` if the bytes are malformed. The body is not copied. */
export function decodePublication(bytes: Uint8Array): Publication | undefined {
  const reader = new VarintReader(bytes)
  const origin = reader.next()
  const sequence = reader.next()
  const floor = sequence - reader.next()
  return floor >= 1 ? { origin, sequence, floor, body: reader.rest() } : undefined
}
