import { closeSync, constants, openSync, readSync, statSync } from 'node:fs'
import { checkFileSize, decodeText, FILE_LIMITS, type FileKind, readTextFile } from '../node/text-file.ts'

const PIPE_TIMEOUT_MS = 10_000
const POLL_MS = 10

/** The cached contents of pipes. A pipe can be read only once, so a reload reuses the cached content. */
const pipes = new Map<string, string>()
let isRunning = false

/**
 * Makes {@link readConfiguredFile} reject any pipe that it has not read before. Waiting for a pipe's writer would block
 * the running agent.
 */
export function refuseNewPipes(): void {
  isRunning = true
}

/**
 * Reads a file whose path comes from the configuration. The file may be a pipe, as in `--key-file <(command)`. @throws
 * {Error}
 */
export function readConfiguredFile(path: string, kind: FileKind = 'configuration'): string {
  const stats = statSync(path)
  if (stats.isFile() || stats.isDirectory()) return readTextFile(path, kind)
  if (!pipes.has(path) && isRunning) throw new Error(`${path} is not a regular file, so it needs a restart`)
  const text = pipes.get(path) ?? readPipe(path, kind, stats.isFIFO())
  pipes.set(path, text)
  return text
}

/** Reads a password file, and returns a function that rereads it. */
export function passwordReader(file: string): () => string {
  let text = readConfiguredFile(file, 'secret')
  return () => {
    try {
      text = readConfiguredFile(file, 'secret')
    } catch {
      // The previous password may still be valid. A reload reports the unreadable file.
    }
    return text.replace(/\r?\n$/, '')
  }
}

/**
 * @param needsWriter - Whether to keep waiting if the pipe is empty and no writer has it open.
 */
function readPipe(path: string, kind: FileKind, needsWriter: boolean): string {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
  const buffer = Buffer.alloc(FILE_LIMITS[kind] + 1)
  const neverSet = new Int32Array(new SharedArrayBuffer(4))
  try {
    for (let length = 0, waitedMs = 0; waitedMs < PIPE_TIMEOUT_MS; ) {
      const bytes = readAvailable(fd, buffer.subarray(length))
      length += bytes ?? 0
      checkFileSize(path, length, kind)
      if (bytes === 0 && (length > 0 || !needsWriter)) return decodeText(path, buffer.subarray(0, length))
      if (bytes) continue
      Atomics.wait(neverSet, 0, 0, POLL_MS)
      waitedMs += POLL_MS
    }
    throw new Error(`${path} is a pipe, and its writer has not finished within ${PIPE_TIMEOUT_MS / 1000} s`)
  } finally {
    closeSync(fd)
  }
}

function readAvailable(fd: number, buffer: Buffer): number | undefined {
  try {
    return readSync(fd, buffer)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return undefined
    throw error
  }
}
