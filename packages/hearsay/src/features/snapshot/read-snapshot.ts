import { HearsayError } from 'hearsay-common'
import { assertRegularFile, type FileSystem } from 'hearsay-common/io'
import { SnapshotState } from './snapshot-state.ts'

/** Enough for half a million members, while a wrong path cannot exhaust memory. */
const MAX_BYTES = 64 << 20

/**
 * Reads a snapshot file, skipping invalid lines and an incomplete last line. Returns an empty state if the file does
 * not exist.
 * @throws {HearsayError} `ERR_CORRUPT` if the file is not a snapshot, in which case it must not be overwritten. File
 *   system errors are passed through.
 */
export function readSnapshot(files: FileSystem, path: string, rejoins: boolean): SnapshotState {
  const state = new SnapshotState(rejoins)
  const lines = readText(files, path).split('\n')
  lines.pop() // empty or incomplete
  const written = lines.filter((line) => line.replaceAll('\0', '').trim() !== '') // a power failure can leave zero bytes
  const read = written.filter((line) => state.apply(line))
  if (written.length > 0 && read.length === 0) throw notASnapshot(path, 'it contains no snapshot records')
  state.hasLeft = false // the leave applied to the previous instance
  return state
}

function readText(files: FileSystem, path: string): string {
  const status = files.statSync(path)
  assertRegularFile(status, path)
  const size = status?.size
  if (size === undefined) return ''
  if (size > MAX_BYTES) throw notASnapshot(path, `it is ${size} bytes, the limit is ${MAX_BYTES}`)
  return new TextDecoder().decode(files.readFileSync(path))
}

function notASnapshot(path: string, reason: string): HearsayError {
  const advice = 'the file will not be written: remove it, or choose another path'
  return new HearsayError('ERR_CORRUPT', `${path} is not a snapshot: ${reason}; ${advice}`)
}
