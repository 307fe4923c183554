import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { bundleParts } from '../debug/parts.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { showStatus } from '../output/status-line.ts'

interface DebugOptions extends ClientOptions {
  readonly output: string
}

/** What the files lie in when the bundle is opened. */
const FOLDER = 'hearsay-debug'

/** `hearsay debug`. */
export function debugCommand(): Command {
  const command = new Command('debug')
    .description('writes all that helps to find out what happened to one file; keys are left out')
    .requiredOption('-o, --output <FILE>', 'a .tgz file')
    .action(run)
  return examples(addClientOptions(command), ['hearsay debug -o hearsay.tgz', 'tar -tzf hearsay.tgz'])
}

async function run({ output: file, ...options }: DebugOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const work = await mkdtemp(join(tmpdir(), 'hearsay-debug-'))
  try {
    const parts = await bundleParts(client)
    const missing: string[] = []
    await mkdir(join(work, FOLDER))
    for (const [i, part] of parts.entries()) {
      showStatus(`${i + 1} of ${parts.length}: ${part.file}`)
      const content = await part.read().catch((error: Error) => {
        missing.push(part.file)
        return { error: error.message }
      })
      await writeFile(join(work, FOLDER, part.file), `${JSON.stringify(content, undefined, 2)}\n`)
    }
    showStatus('')
    await pack(work, resolve(file))
    const files = parts.map((part) => part.file)
    if (output.mode === 'json') output.json({ file, files, missing })
    else output.line(file)
    process.stderr.write(`${files.length} files, with names, addresses and tags of members, and without keys\n`)
    if (missing.length > 0) throw new CliError(EXIT.partial, `these hold an error only: ${missing.join(', ')}`)
  } finally {
    await rm(work, { recursive: true, force: true })
  }
}

/** The system's own `tar`: Linux, macOS and Windows have one. */
async function pack(folder: string, file: string): Promise<void> {
  try {
    await promisify(execFile)('tar', ['-czf', file, '-C', folder, FOLDER])
  } catch (error) {
    const { code, stderr = '', message } = error as Error & { readonly code?: unknown; readonly stderr?: string }
    const why = code === 'ENOENT' ? 'the program "tar" is not installed' : stderr.trim() || message
    throw new CliError(EXIT.failed, `${file} cannot be written: ${why}`, { cause: error })
  }
}
