import { compareStamps, readStamp, type Stamp, writeStamp } from '../clocks/stamp.ts'
import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'

/** Recent writes that a record or a token can name: some 30 KB. Our choice; most name one to three. */
export const MAX_CAUSES = 1000

/** A write that another one follows from: who made that one had read it, or written it before. */
export interface Cause {
  readonly key: string
  readonly stamp: Stamp
  /** When it need not be known any more, ms since 1970; Infinity for never. */
  readonly untilMs: number
  /**
   * Whether it counts as known only with a record that has taken it in. Otherwise any later write of the key will do,
   * since it has no causes itself.
   */
  readonly isExact: boolean
}

/**
 * Causes in order, each once. Of several writes of a key by one clock the last one stands for all: each was made in
 * knowledge of the one before.
 */
export function distinctCauses(causes: readonly Cause[]): readonly Cause[] {
  const latest = new Map<string, Cause>()
  for (const cause of causes) {
    const known = latest.get(placeOf(cause))
    if (known === undefined || compareStamps(cause.stamp, known.stamp) > 0) latest.set(placeOf(cause), cause)
  }
  return [...latest.values()].sort(compareCauses)
}

/** What {@link distinctCauses} keeps one of: a key, and a clock that writes it. */
export function placeOf({ key, stamp }: Cause): string {
  return `${stamp.node} ${key}`
}

/** Writes 14 bytes and the key of each. */
export function writeCauses(causes: readonly Cause[], out: ByteWriter): void {
  out.integer(causes.length)
  for (const { key, stamp, untilMs, isExact } of causes) {
    out.text(key)
    writeStamp(stamp, out)
    const lifeMs = untilMs === Number.POSITIVE_INFINITY ? 0 : untilMs - stamp.wallMs
    out.integer(2 * lifeMs + Number(isExact))
  }
}

/** @throws DecodeError also if they are out of order: so one list has one encoding */
export function readCauses(from: ByteReader): readonly Cause[] {
  const causes: Cause[] = []
  for (let left = from.count('causes'); left > 0; left--) {
    const cause = readCause(from)
    const previous = causes.at(-1)
    if (previous !== undefined && compareCauses(previous, cause) >= 0) from.refuse('a cause is out of order')
    causes.push(cause)
  }
  return causes
}

function readCause(from: ByteReader): Cause {
  const key = from.text('the key of a cause')
  const stamp = readStamp(from)
  const life = from.integer('the life of a cause')
  const untilMs = life < 2 ? Number.POSITIVE_INFINITY : stamp.wallMs + Math.floor(life / 2)
  return { key, stamp, untilMs, isExact: life % 2 === 1 }
}

function compareCauses(a: Cause, b: Cause): number {
  if (a.key !== b.key) return a.key < b.key ? -1 : 1
  return a.stamp.node - b.stamp.node
}
