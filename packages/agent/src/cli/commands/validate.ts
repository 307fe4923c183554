import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { Output, outputMode } from '../output/output.ts'

/** `hearsay validate`. */
export function validateCommand(): Command {
  const command = new Command('validate')
    .description('check configuration files without starting an agent')
    .argument('<FILE...>', 'YAML, JSON or HCL configuration files, or directories of such files')
    .option('--json', 'print JSON')
    .action(run)
  return examples(command, ['hearsay validate hearsay.yaml', 'hearsay validate /etc/hearsay'])
}

async function run(files: readonly string[], { json = false }: { readonly json?: boolean }): Promise<void> {
  const output = new Output(outputMode(json))
  const results = await Promise.all(files.map(async (file) => ({ file, error: await findError(file) })))
  if (output.mode === 'json') output.json({ schema: 1, files: results })
  else
    output.rows(
      ['FILE', 'VERDICT'],
      results.map(({ file, error }) => [file, error ?? 'valid']),
    )
  const invalid = results.filter(({ error }) => error !== null).length
  if (invalid > 0) throw new CliError(EXIT.usage, `${invalid} of ${files.length} files are invalid`)
}

/**
 * Validates a file, and returns the error message, or null if the file is valid. Flags and environment variables are
 * ignored.
 */
async function findError(file: string): Promise<string | null> {
  const { checkConfig, ConfigError, loadConfig } = await import('../../index.ts')
  try {
    const { settings, warnings } = await loadConfig({ flags: {}, environment: {}, file })
    for (const warning of warnings) process.stderr.write(`hearsay: ${escapeForTerminal(warning)}\n`)
    checkConfig(settings, file)
    return null
  } catch (error) {
    if (error instanceof ConfigError) return error.message
    throw error
  }
}
