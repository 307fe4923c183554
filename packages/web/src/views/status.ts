import type { MemberStatus } from 'hearsay'

/** The meaning of a color. Each tone also has a shape, so that color is never the only signal. */
export type Tone = 'ok' | 'warn' | 'bad' | 'info' | 'muted' | 'violet' | 'teal'

/** The icon shape for each status tone. Each is an SVG path that fits in a circle of radius 6 around the origin. */
export const SHAPES: Readonly<Record<Tone, string>> = {
  ok: 'M-5 0a5 5 0 1 0 10 0a5 5 0 1 0-10 0',
  warn: 'M0-5.8 6 4.8H-6z',
  bad: 'M0-2 3.4-5.4 5.4-3.4 2 0 5.4 3.4 3.4 5.4 0 2-3.4 5.4-5.4 3.4-2 0-5.4-3.4-3.4-5.4z',
  info: 'M0-6 6 0 0 6-6 0z',
  muted: 'M-5 0a5 5 0 1 0 10 0a5 5 0 1 0-10 0M-3.3 0a3.3 3.3 0 1 1 6.6 0a3.3 3.3 0 1 1-6.6 0',
  violet: 'M-4.6-4.6h9.2v9.2h-9.2z',
  teal: 'M0 5.8 6-4.8H-6z',
}

/** Returns the shape that represents a status tone, as a canvas path. */
export function pathOf(tone: Tone): Path2D {
  return new Path2D(SHAPES[tone])
}

/**
 * Looks up a key in `table`. The key may be missing, because a newer agent can send values that this page does not
 * know.
 */
export function lookUp<T>(table: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined
}

/** Returns the color for a status. Unknown statuses are violet. */
export function toneOf(status: string, tones: Readonly<Record<string, Tone>> = STATUS_TONES): Tone {
  return lookUp(tones, status) ?? 'violet'
}

/** The tone of each member status. */
export const STATUS_TONES: Readonly<Record<MemberStatus, Tone>> = {
  alive: 'ok',
  suspect: 'warn',
  failed: 'bad',
  leaving: 'info',
  left: 'muted',
}
