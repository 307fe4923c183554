/** Upper bounds on the framing overhead per record and per message, for any codec. */
const RECORD_BYTES = 5
const MESSAGE_BYTES = 32

/** Bytes sent to one peer before the next peer is served. A connection accepts this much at once. */
const BATCH_BYTES = 65_536

/** Groups records into batches of about `maxBytes` at most. A larger record gets a batch of its own. */
export function* inBatches(records: Iterable<Uint8Array>, maxBytes: number = BATCH_BYTES): Generator<Uint8Array[]> {
  let batch: Uint8Array[] = []
  let size = MESSAGE_BYTES
  for (const record of records) {
    const more = record.length + RECORD_BYTES
    if (batch.length > 0 && size + more > maxBytes) {
      yield batch
      batch = []
      size = MESSAGE_BYTES
    }
    batch.push(record)
    size += more
  }
  if (batch.length > 0) yield batch
}
