import { HearsayError } from '../error-classes.ts'
import { assertRegularFile, fileError, type FileHandle, type FileSystem } from './file-system.ts'

const READ_BYTES = 262_144

/**
 * Writes a file atomically. `produce` writes to a temporary file, which is then synced and renamed. On failure, the
 * temporary file is removed and any existing file is unchanged.
 *
 * @param id - Makes the temporary name unique.
 * @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`, or any error that `produce` throws.
 * @example
 * await writeFileAtomically(context.host.files, 'state', context.host.random(), (write) => write(Uint8Array.of(1)))
 */
export async function writeFileAtomically<R>(
  files: FileSystem,
  path: string,
  id: number,
  produce: (write: (chunk: Uint8Array) => Promise<void>) => Promise<R>,
): Promise<R> {
  const temporary = `${path}.${id.toString(36)}.tmp`
  assertRegularFile(await io(files.stat(path), path), path)
  const file = await io(files.open(temporary, 'wx'), path)
  try {
    const result = await produce((chunk) => io(file.write(chunk), path))
    await io(file.sync(), path)
    await io(file.close(), path)
    await io(files.rename(temporary, path), path)
    await io(files.syncFolderOf(path), path)
    return result
  } catch (error) {
    await file.close().catch(() => {})
    await files.remove(temporary).catch(() => {})
    throw error
  }
}

/** Yields the contents of a file. @throws {HearsayError} `ERR_NO_SUCH_FILE` or `ERR_FILE`. */
export async function* readFileChunks(files: FileSystem, path: string): AsyncGenerator<Uint8Array> {
  assertRegularFile(await io(files.stat(path), path), path)
  const file = await io(files.open(path, 'r'), path)
  try {
    yield* fileChunks(file, path)
  } finally {
    await file.close().catch(() => {})
  }
}

/** Yields the contents of an open file, from its start. @throws {HearsayError} `ERR_FILE` */
export async function* fileChunks(file: FileHandle, path: string): AsyncGenerator<Uint8Array> {
  for (let position = 0; ; position += READ_BYTES) {
    const buffer = new Uint8Array(READ_BYTES)
    const length = await io(file.read(buffer, position), path)
    yield buffer.subarray(0, length)
    if (length < READ_BYTES) return
  }
}

async function io<R>(operation: Promise<R>, path: string): Promise<R> {
  try {
    return await operation
  } catch (cause) {
    const error = fileError(cause, path)
    if (error.code !== 'ERR_DISK_FULL') throw error
    throw new HearsayError(error.code, `${path}: the disk is full; free up space, or choose another disk`, { cause })
  }
}
