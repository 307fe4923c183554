import type { TraceEntry, TraceKind } from './trace-entry.ts'
import { TRACE_KINDS } from './trace-entry.ts'
import { TraceHash } from './trace-hash.ts'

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
