import { openSync, readFileSync, writeSync } from 'node:fs'

/** The order that each stream of messages promises. `broadcast` stands for `node.broadcast()`; the others are topics. */
export const ORDERS = {
  ordered: 'sender',
  causal: 'causal',
  unordered: 'none',
  quiet: 'sender',
  broadcast: 'sender',
} as const

/** The name of a topic, or `broadcast`. */
export type Stream = keyof typeof ORDERS

/** An operation or observation of a client. A publisher numbers its messages on each stream from 1. */
export type Observation =
  /** The client has subscribed to all streams, on the node with this name. */
  | { readonly type: 'subscribed'; readonly node: string }
  /** The client is about to call `publish()`, or the call has resolved. */
  | { readonly type: 'publishing' | 'published'; readonly stream: Stream; readonly sequence: number }
  | { readonly type: 'delivered'; readonly stream: Stream; readonly publisher: number; readonly sequence: number }
  | {
      readonly type: 'gap'
      readonly stream: Stream
      readonly reason: string
      readonly from?: string | undefined
      readonly sequence?: number | undefined
      readonly missed?: number | undefined
    }
  /** The client has stopped publishing, and keeps listening until the end of the run. */
  | { readonly type: 'finished' }

/** An observation with its time on the clock of {@link monotonicNow}. */
export type Entry = Observation & { readonly at: number }

/** The entries of one process, in order. Clients are numbered by their position in the list of histories. */
export type History = readonly Entry[]

/** Returns the time in milliseconds, on a monotonic clock that all processes of the machine share. */
export const monotonicNow = (): number => Number(process.hrtime.bigint() / 1000n) / 1000

/** Divides the page size. SIGKILL can interrupt a write only between two pages, so it cannot tear an entry. */
const ENTRY_BYTES = 128

/** Returns a function that appends to a history. An entry is with the kernel, and safe from SIGKILL, when it returns. */
export function historyWriter(path: string): (observation: Observation) => void {
  const file = openSync(path, 'a')
  return (observation) => {
    const line = JSON.stringify({ ...observation, at: monotonicNow() })
    if (line.length >= ENTRY_BYTES) throw new Error(`this entry is too long: ${line}`)
    writeSync(file, `${line.padEnd(ENTRY_BYTES - 1)}\n`)
  }
}

/** Reads a history, which may still be growing. */
export function readHistory(path: string): History {
  const lines = readFileSync(path, 'utf8').split('\n')
  return lines.slice(0, -1).map((line) => JSON.parse(line) as Entry)
}
