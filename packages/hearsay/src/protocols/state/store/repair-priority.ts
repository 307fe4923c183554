import { PrefixMap } from './prefix-map.ts'
import type { EncodedRecord } from './record.ts'
import type { RecordTable } from './record-table.ts'

/** Bytes of records that are read ahead and sorted before sending. */
const AHEAD_BYTES = 1_048_576

/** Orders the records for a peer with a backlog: by priority, then newest first, then smallest first. */
export class RepairPriority {
  readonly #records: Pick<RecordTable, 'byId' | 'keyOf'>
  readonly #weights: PrefixMap<number>

  /** @param weights - Priorities by key prefix. Other keys have priority 0. */
  constructor(records: Pick<RecordTable, 'byId' | 'keyOf'>, weights: Readonly<Record<string, number>>) {
    this.#records = records
    this.#weights = new PrefixMap(weights)
  }

  /** Yields the encoded records with these ids. Age and size order them only within one read-ahead window. */
  *inOrder(ids: readonly Uint8Array[]): Generator<Uint8Array> {
    let ahead: EncodedRecord[] = []
    let size = 0
    for (const id of this.#byWeight(ids)) {
      const record = this.#records.byId(id)
      if (record === undefined) continue
      ahead.push(record)
      size += record.bytes.length
      if (size < AHEAD_BYTES) continue
      yield* this.#sorted(ahead)
      ahead = []
      size = 0
    }
    yield* this.#sorted(ahead)
  }

  #byWeight(ids: readonly Uint8Array[]): Iterable<Uint8Array> {
    if (this.#weights.isEmpty) return ids
    const weighed = ids.map((id) => ({ id, weight: this.#weightOf(this.#records.keyOf(id)) }))
    return weighed.sort((a, b) => b.weight - a.weight).map(({ id }) => id)
  }

  *#sorted(records: EncodedRecord[]): Generator<Uint8Array> {
    const sorted = records.sort(
      (a, b) =>
        this.#weightOf(b.key) - this.#weightOf(a.key) || writtenAt(b) - writtenAt(a) || a.bytes.length - b.bytes.length,
    )
    for (const { bytes } of sorted) yield bytes
  }

  #weightOf(key: string | undefined): number {
    return (key !== undefined && this.#weights.of(key)) || 0
  }
}

function writtenAt({ versions }: EncodedRecord): number {
  return versions[0]?.stamp.wallMs ?? 0
}
