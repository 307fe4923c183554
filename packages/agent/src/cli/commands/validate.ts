import { Command } from 'commander'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { Output, outputMode } from '../output/output.ts'

/** `hearsay validate`. */
export function validateCommand(): Command {
  const command = new Command('validate')
    .description('says whether an agent could begin with a configuration file, and if not, why')
    .argument('<FILE...>', 'YAML or JSON, or a folder of such files')
    .option('--json', 'one JSON object, for programs')
    .action(run)
  return examples(command, ['hearsay validate hearsay.yaml', 'hearsay validate /etc/hearsay'])
}

async function run(files: readonly string[], { json = false }: { readonly json?: boolean }): Promise<void> {
  const output = new Output(outputMode(json))
  const judged = await Promise.all(files.map(async (file) => ({ file, fault: await faultOf(file) })))
  if (output.mode === 'json') output.json({ schema: 1, files: judged })
  else
    output.rows(
      ['FILE', 'VERDICT'],
      judged.map(({ file, fault }) => [file, fault ?? 'valid']),
    )
  const wrong = judged.filter(({ fault }) => fault !== null).length
  if (wrong > 0) throw new CliError(EXIT.usage, `${wrong} of ${files.length} cannot be used`)
}

/** Each file by itself: neither flags nor variables are looked at. */
async function faultOf(file: string): Promise<string | null> {
  const { checkConfig, ConfigError, loadConfig } = await import('../../index.ts')
  try {
    const { settings } = await loadConfig({ flags: {}, environment: {}, file })
    checkConfig(settings, file)
    return null
  } catch (error) {
    if (error instanceof ConfigError) return error.message
    throw error
  }
}
