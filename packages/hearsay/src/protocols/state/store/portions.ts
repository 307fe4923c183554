/** What a record takes in a message beside its bytes, and the message itself: more than any codec needs. */
const RECORD_BYTES = 5
const MESSAGE_BYTES = 32

/** Bytes of records that are sent before it is the next peer's turn: a link takes as many at once. Our choice. */
const PORTION_BYTES = 65_536

/** Records in portions, each message of which has about `maxBytes` at most; a larger record stands alone. */
export function* inPortions(records: Iterable<Uint8Array>, maxBytes: number = PORTION_BYTES): Generator<Uint8Array[]> {
  let portion: Uint8Array[] = []
  let size = MESSAGE_BYTES
  for (const record of records) {
    const more = record.length + RECORD_BYTES
    if (portion.length > 0 && size + more > maxBytes) {
      yield portion
      portion = []
      size = MESSAGE_BYTES
    }
    portion.push(record)
    size += more
  }
  if (portion.length > 0) yield portion
}
