import { encodeUtf8, HearsayError, type HearsayErrorCode, parseAddress } from 'hearsay-common'
import { assertRegularFile, fileError, type FileSystem } from 'hearsay-common/io'
import type { PluginContext } from '../node/plugin.ts'
import { type DiskMonitor, diskMonitor } from './disk-monitor.ts'

/**
 * The parts of a node that are needed to write a file. The names of temporary files include `port`, so that nodes on
 * one host do not collide.
 */
export interface FileWriter {
  readonly files: FileSystem
  readonly port: number
  readonly disk?: DiskMonitor
}

/** A file size limit, and the error to throw if a file exceeds it. */
export interface FileLimit {
  readonly maxBytes: number
  readonly code: HearsayErrorCode
  readonly kind: string
}

/** The default limit on a file's size. It prevents loading a huge file into memory by mistake. */
const DEFAULT_LIMIT: FileLimit = { maxBytes: 16 << 20, code: 'ERR_FILE', kind: 'this kind of file' }

/** Returns a node's {@link FileWriter}. */
export function fileWriter(context: Pick<PluginContext, 'host' | 'node' | 'use'>): FileWriter {
  const { host, node } = context
  return { files: host.files, port: parseAddress(node.address).port, disk: context.use(diskMonitor()) }
}

/**
 * Reads a JSON file. Returns the `missing` argument if the file does not exist. Returns `undefined` if the file is not
 * valid JSON. The parser's error is dropped, because it could quote secrets.
 * @throws {HearsayError} `ERR_FILE`
 */
export function readJson(files: FileSystem, path: string, missing: unknown, limit: FileLimit = DEFAULT_LIMIT): unknown {
  try {
    const status = files.statSync(path)
    assertRegularFile(status, path)
    if (status === undefined) return missing
    if (status.size > limit.maxBytes)
      throw new HearsayError(limit.code, `${path} is ${status.size} bytes, too large for ${limit.kind}`)
    return JSON.parse(new TextDecoder().decode(files.readFileSync(path))) // it drops a byte order mark
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw fileError(error, path)
  }
}

/** Atomically writes a file that only its owner can read. */
export async function writeSecretJson({ files, port, disk }: FileWriter, path: string, value: unknown): Promise<void> {
  const tempPath = `${path}.${port}.new`
  try {
    await files.remove(tempPath) // a leftover from a previous run may have a different mode
    const file = await files.open(tempPath, 'wx')
    try {
      await file.write(encodeUtf8(`${JSON.stringify(value, undefined, 2)}\n`))
      await file.sync()
    } finally {
      await file.close()
    }
    await files.rename(tempPath, path)
    await files.syncFolderOf(path)
  } catch (error) {
    await files.remove(tempPath).catch(() => {}) // report the original error instead
    disk?.report('a file', path, error)
    throw fileError(error, path)
  }
}
