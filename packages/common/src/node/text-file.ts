// The reader of the text files that users write. Its errors name the file, and never quote its contents.
import { createReadStream, readFileSync, statSync } from 'node:fs'
import { stat } from 'node:fs/promises'

const KIB = 1024
const MIB = 1024 * KIB

/** The size limit of each kind of file, in bytes. docs/limits.md lists them. */
export const FILE_LIMITS: Readonly<Record<FileKind, number>> = {
  secret: 64 * KIB,
  seeds: 64 * KIB,
  configuration: MIB,
  sweep: MIB,
  pem: 4 * MIB,
  scenario: 4 * MIB,
  identities: 16 * MIB,
  replay: 16 * MIB,
  data: 256 * MIB,
  export: 500 * MIB, // V8's longest string has just under 512 MiB
}

/** A kind of text file. It decides the size limit. */
export type FileKind =
  | 'secret'
  | 'seeds'
  | 'configuration'
  | 'sweep'
  | 'pem'
  | 'identities'
  | 'scenario'
  | 'replay'
  | 'data'
  | 'export'

/** Reads a regular file as UTF-8, without its byte order mark. @throws {Error} */
export function readTextFile(path: string, kind: FileKind): string {
  return decodeText(path, readFileBytes(path, kind))
}

/** Reads a regular file, unless it exceeds the limit of its kind. @throws {Error} */
export function readFileBytes(path: string, kind: FileKind): Buffer {
  const stats = statSync(path)
  if (!stats.isFile()) throw new Error(`${path} is not a regular file`)
  checkFileSize(path, stats.size, kind)
  return readFileSync(path)
}

/** Like {@link readTextFile}, for a command's argument. It also reads a pipe, and standard input for `-`. */
export async function readTextInput(path: string, kind: FileKind): Promise<string> {
  const name = path === '-' ? 'standard input' : path
  if (path !== '-') checkFileSize(name, (await stat(path)).size, kind)
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of (path === '-' ? process.stdin : createReadStream(path)) as AsyncIterable<Buffer>) {
    size += chunk.length
    checkFileSize(name, size, kind)
    chunks.push(chunk)
  }
  return decodeText(name, Buffer.concat(chunks))
}

/** @throws {Error} If `size` exceeds the limit of this kind of file. */
export function checkFileSize(name: string, size: number, kind: FileKind): void {
  const limit = FILE_LIMITS[kind]
  if (size > limit)
    throw new Error(`${name} exceeds the size limit of ${limit < MIB ? `${limit / KIB} KiB` : `${limit / MIB} MiB`}`)
}

/** Decodes UTF-8, and drops a byte order mark. @throws {Error} If the bytes are not text in UTF-8. */
export function decodeText(name: string, bytes: Uint8Array): string {
  try {
    // NUL is valid UTF-8, but no text has it. UTF-16 has one in every ASCII character.
    if (!bytes.includes(0)) return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    // Reported below.
  }
  throw new Error(`${name} is not UTF-8 text: save it as UTF-8, not as UTF-16 or Latin-1`)
}
