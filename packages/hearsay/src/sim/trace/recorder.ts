import { TRACE_KINDS, type TraceEntry, type TraceKind } from './trace-entry.ts'

/** How much of a run is recorded: nothing, only its hash, or the hash and every entry. */
export type TraceMode = 'off' | 'hash' | 'full'

/** Numeric codes for the trace kinds, so that hot paths pass small integers. */
export const TRACE: Readonly<Record<TraceKind, number>> = Object.fromEntries(
  TRACE_KINDS.map((kind, number) => [kind, number]),
) as Record<TraceKind, number>

/** Records the trace of a run. */
export class Recorder {
  readonly entries: TraceEntry[] = []
  readonly #hash = new TraceHash()
  readonly #isOn: boolean
  readonly #isFull: boolean

  constructor(mode: TraceMode) {
    this.#isOn = mode !== 'off'
    this.#isFull = mode === 'full'
  }

  /** The hash of all recorded entries, as 16 hexadecimal digits. */
  get hash(): string {
    return this.#hash.digits
  }

  /**
   * @param tick - Virtual time in microseconds.
   * @param kind - A code from {@link TRACE}.
   * @param sentTick - For an arriving message, when it was sent.
   */
  record(tick: number, kind: number, node: number, peer: number, tag: number, size: number, sentTick = -1): void {
    if (!this.#isOn) return
    this.#addToHash(tick, kind, node, peer, tag, size)
    if (!this.#isFull) return
    const entry = entryOf(tick, kind, node, peer, tag, size)
    this.entries.push(sentTick < 0 ? entry : { ...entry, sentAt: sentTick / 1000 })
  }

  /** Records that a node's stack emitted an event of this type. */
  recordEmit(tick: number, node: number, event: string): void {
    if (!this.#isOn) return
    this.#addToHash(tick, TRACE.emit, node, -1, 0, 0)
    this.#hash.addText(event)
    if (this.#isFull) this.entries.push({ ...entryOf(tick, TRACE.emit, node, -1, 0, 0), event })
  }

  #addToHash(tick: number, kind: number, node: number, peer: number, tag: number, size: number): void {
    const hash = this.#hash
    hash.add(tick) // the low 32 bits
    hash.add((tick / 0x100000000) ^ (kind << 24) ^ (tag << 8)) // 2^32 µs is 71 minutes, so the low byte here covers 12 days
    hash.add(node)
    hash.add(peer)
    hash.add(size)
  }
}

function entryOf(tick: number, kind: number, node: number, peer: number, tag: number, size: number): TraceEntry {
  return { at: tick / 1000, kind: TRACE_KINDS[kind] as TraceKind, node, peer, tag, size }
}

/** A rolling, non-cryptographic 64-bit hash of a run. It is based on MurmurHash3 and xxHash32. */
export class TraceHash {
  #high = 0x811c9dc5 | 0
  #low = 0x2545f491

  /** Mixes the low 32 bits of a number into the hash. */
  add(word: number): void {
    const high = Math.imul(this.#high ^ word, 0x9e3779b1)
    const low = Math.imul(this.#low + word, 0x85ebca77)
    this.#high = ((high ^ (high >>> 15)) + (low >>> 16)) | 0
    this.#low = (low << 13) | (low >>> 19)
  }

  /** Adds a string's length and UTF-16 code units. */
  addText(text: string): void {
    this.add(text.length)
    for (let i = 0; i < text.length; i++) this.add(text.charCodeAt(i))
  }

  /** The hash as 16 hexadecimal digits. */
  get digits(): string {
    return hex(finish(this.#high ^ this.#low)) + hex(finish(this.#low + Math.imul(this.#high, 0x2c1b3c6d)))
  }
}

function finish(word: number): number {
  let mixed = Math.imul(word ^ (word >>> 16), 0x7feb352d)
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x846ca68b)
  return mixed ^ (mixed >>> 16)
}

function hex(word: number): string {
  return (word >>> 0).toString(16).padStart(8, '0')
}
