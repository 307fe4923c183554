/** The prefix of every payload. It lets the playground recognize packets that carry a payload. */
const MARK = [0xf0, 0x9f, 0x92, 0xac] as const
const PAYLOAD_BYTES = 32

/** Creates the payload of message `id`. If `isValid` is false, validators reject the payload. */
export function createPayload(id: number, isValid: boolean): Uint8Array {
  const payload = new Uint8Array(PAYLOAD_BYTES)
  payload.set([...MARK, Number(isValid), id >>> 16, id >>> 8, id])
  return payload
}

/** Returns the number of a message. */
export function idOf(payload: Uint8Array): number {
  return payload.subarray(5, 8).reduce((id, byte) => id * 256 + byte, 0)
}

/** The validator of all honest nodes. */
export function verdictOn(payload: Uint8Array): 'accept' | 'reject' {
  return payload[4] === 1 ? 'accept' : 'reject'
}

/**
 * Returns whether `bytes` contain the payload of message `id`, or any payload if `id` is omitted. Simulated nodes do
 * not encrypt, so payloads are visible in packets.
 */
export function containsPayload(bytes: Uint8Array, id?: number): boolean {
  for (let at = bytes.indexOf(MARK[0]); at !== -1; at = bytes.indexOf(MARK[0], at + 1)) {
    const rest = bytes.subarray(at)
    if (MARK.every((byte, i) => rest[i] === byte) && (id === undefined || idOf(rest) === id)) return true
  }
  return false
}
