import { ByPrefix } from './by-prefix.ts'
import type { Sealed } from './record.ts'
import type { Records } from './records.ts'

/** Bytes of records that are read ahead, to be sent in the right order. Our choice. */
const AHEAD_BYTES = 1_048_576

/** What is sent first where a peer lacks much: what weighs more, then what was written later, then what is smaller. */
export class Urgency {
  readonly #records: Pick<Records, 'byId' | 'keyOf'>
  readonly #weights: ByPrefix<number>

  /** @param weights of keys by their beginnings; others weigh 0 */
  constructor(records: Pick<Records, 'byId' | 'keyOf'>, weights: Readonly<Record<string, number>>) {
    this.#records = records
    this.#weights = new ByPrefix(weights)
  }

  /** The bytes of the records that have these ids. Age and size decide among those that are read together. */
  *inOrder(ids: readonly Uint8Array[]): Generator<Uint8Array> {
    let ahead: Sealed[] = []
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

  *#sorted(records: Sealed[]): Generator<Uint8Array> {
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

function writtenAt({ versions }: Sealed): number {
  return versions[0]?.stamp.wallMs ?? 0
}
