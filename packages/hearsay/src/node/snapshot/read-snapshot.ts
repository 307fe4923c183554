import { readFileSync, statSync } from 'node:fs'
import { HearsayError } from '../errors.ts'
import { SnapshotState } from './snapshot-state.ts'

/** That is half a million members; a wrong path must not fill the memory. */
const MAX_BYTES = 64 << 20

/**
 * Reads what an earlier life has left. What can be read counts: a line that was not written to its end is none.
 * @returns an empty state if there is no file
 * @throws HearsayError ERR_DAMAGED if the file holds something else, which must not be written over; whatever the system says
 */
export function readSnapshot(path: string, rejoins: boolean): SnapshotState {
  const state = new SnapshotState(rejoins)
  const lines = readText(path).split('\n')
  lines.pop() // empty, or torn
  const written = lines.filter((line) => line.replaceAll('\0', '').trim() !== '') // a power cut may leave zeros
  const read = written.filter((line) => state.apply(line))
  if (written.length > 0 && read.length === 0) throw notOurs(path, 'no line of it is one of a snapshot')
  state.hasLeft = false // that was then
  return state
}

function readText(path: string): string {
  const size = statSync(path, { throwIfNoEntry: false })?.size
  if (size === undefined) return ''
  if (size > MAX_BYTES) throw notOurs(path, `it has ${size} bytes, and may have ${MAX_BYTES}`)
  return readFileSync(path, 'utf8')
}

function notOurs(path: string, why: string): HearsayError {
  const advice = 'nothing is written there: remove it, or give another file'
  return new HearsayError('ERR_DAMAGED', `${path} is not a snapshot: ${why}; ${advice}`)
}
