import type { TraceEntry } from 'hearsay/unstable'

/** Serializes a trace as JSON Lines with a fixed field order, so that two runs can be compared with `diff`. */
export function toJsonLines(trace: readonly TraceEntry[]): string {
  return trace.map((entry) => `${line(entry)}\n`).join('')
}

function line({ at, kind, node, peer, tag, size, sentAt, event }: TraceEntry): string {
  return JSON.stringify({ at, kind, node, peer, tag, size, sentAt, event }) // undefined fields are omitted
}
