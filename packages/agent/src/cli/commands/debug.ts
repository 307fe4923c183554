import { execFile } from 'node:child_process'
import { lstat, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { Command } from 'commander'
import { redactTags } from '../../config/redact.ts'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { bundleParts } from '../debug/parts.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'

interface DebugOptions extends ClientOptions {
  readonly output: string
}

/** The top-level directory in the archive. */
const ARCHIVE_DIRECTORY = 'hearsay-debug'

/** `hearsay debug`. */
export function debugCommand(): Command {
  const command = new Command('debug')
    .description('write a diagnostic archive for troubleshooting, without encryption keys')
    .requiredOption('-o, --output <FILE>', 'path of the .tgz file to write')
    .action(run)
  return examples(addClientOptions(command), ['hearsay debug -o hearsay.tgz', 'tar -tzf hearsay.tgz'])
}

async function run({ output: file, ...options }: DebugOptions): Promise<void> {
  const { client, output } = createContext(options)
  const { ProgressBar } = await import('../output/progress.ts')
  const bar = new ProgressBar()
  const tempDir = await mkdtemp(join(tmpdir(), 'hearsay-debug-'))
  try {
    const parts = await bundleParts(client)
    const missing: string[] = []
    await mkdir(join(tempDir, ARCHIVE_DIRECTORY), { mode: 0o700 })
    for (const [i, part] of parts.entries()) {
      bar.update(`${i + 1} of ${parts.length}: ${part.file}`)
      const content = await part.read().catch((error: Error) => {
        missing.push(part.file)
        return { error: error.message }
      })
      const text = `${JSON.stringify(content, hideSecretTags, 2)}\n`
      await writeFile(join(tempDir, ARCHIVE_DIRECTORY, part.file), text, { mode: 0o600 })
    }
    bar[Symbol.dispose]()
    await pack(tempDir, resolve(file))
    const files = parts.map((part) => part.file)
    if (output.mode === 'json') output.json({ file, files, missing })
    else output.line(file)
    process.stderr.write(
      `wrote ${files.length} files; they contain member names, addresses and tags, but no keys or tokens\n`,
    )
    if (missing.length > 0) throw new CliError(EXIT.partial, `could not collect: ${missing.join(', ')}`)
  } finally {
    bar[Symbol.dispose]()
    await rm(tempDir, { recursive: true, force: true })
  }
}

function hideSecretTags(name: string, value: unknown): unknown {
  return name === 'tags' && typeof value === 'object' && value !== null ? redactTags(value) : value
}

/**
 * Creates an archive that only this user can read. Runs the system's `tar`, which ships with Linux, macOS and Windows.
 */
async function pack(folder: string, file: string): Promise<void> {
  try {
    const archive = join(folder, 'archive.tgz')
    await promisify(execFile)('tar', ['-czf', archive, '-C', folder, ARCHIVE_DIRECTORY])
    const existing = await lstat(file).catch(() => undefined)
    if (existing?.isFile() === true) await rm(file) // writing to it would keep its mode and owner
    await writeFile(file, await readFile(archive), { mode: 0o600 })
  } catch (error) {
    const { code, stderr = '', message } = error as Error & { readonly code?: unknown; readonly stderr?: string }
    const reason = code === 'ENOENT' ? 'the program "tar" is not installed' : stderr.trim() || message
    throw new CliError(EXIT.failed, `${file} cannot be written: ${reason}`, { cause: error })
  }
}
