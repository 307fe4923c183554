import { closeSync, fstatSync, openSync, readSync, writeSync } from 'node:fs'
import { monotonicNow } from '../e2e/chaos/history.ts'

/** An observation with its client's number, and its time in milliseconds on a clock that all clients share. */
export type Stamped<Observation> = Observation & { readonly client: number; readonly at: number }

/** Returns a function that appends to a history. SIGKILL can tear only the last entry, which readers ignore. */
export function entryWriter<Observation>(path: string): (client: number, observation: Observation) => void {
  const file = openSync(path, 'a')
  return (client, observation) => {
    writeSync(file, `${JSON.stringify({ ...observation, client, at: monotonicNow() })}\n`)
  }
}

/** Returns a function that reads the entries that were appended to a history since its last call. */
export function entryReader<Entry>(path: string): () => Entry[] {
  let position = 0
  return () => {
    const file = openSync(path, 'a+')
    const bytes = Buffer.alloc(fstatSync(file).size - position)
    readSync(file, bytes, { position })
    closeSync(file)
    const length = bytes.lastIndexOf('\n') + 1
    position += length
    const lines = bytes.toString('utf8', 0, length).split('\n')
    return lines.slice(0, -1).map((line) => JSON.parse(line) as Entry)
  }
}

/** Returns the entries of one type. */
export function entriesOf<Entry extends { readonly type: string }, Type extends Entry['type']>(
  entries: readonly Entry[],
  type: Type,
): (Entry & { readonly type: Type })[] {
  return entries.filter((entry): entry is Entry & { readonly type: Type } => entry.type === type)
}
