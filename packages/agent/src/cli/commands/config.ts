import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { type CollectedFlags, settingOptions } from './agent-flags.ts'

/** `hearsay config`. */
export function configCommand(): Command {
  const command = new Command('config').description('print or reload the agent configuration')
  return examples(command.addCommand(printCommand()).addCommand(reloadCommand()), [
    'hearsay config print --config hearsay.yaml --origins',
    'hearsay config reload',
  ])
}

/** Accepts the same settings as `hearsay agent`. */
function printCommand(): Command {
  const command = new Command('print')
    .description('validate and print the settings that "hearsay agent" would use, with secrets hidden')
    .option('--config <FILE>', 'YAML, JSON or HCL configuration file, or a directory of such files [HEARSAY_CONFIG]')
    .option('--origins', 'show the file, variable or flag that each setting comes from')
    .option('--json', 'print JSON')
  for (const option of settingOptions()) command.addOption(option)
  command.action(async (options: { config?: string; origins?: boolean; json?: boolean } & CollectedFlags) => {
    const { printConfig } = await import('./print-config.ts')
    await printConfig(options)
  })
  return examples(command, ['hearsay config print --origins', 'hearsay config print --config /etc/hearsay --json'])
}

function reloadCommand(): Command {
  const command = new Command('reload')
    .description('reload the configuration of a running agent; invalid settings keep their values')
    .action(reload)
  return examples(addClientOptions(command), ['hearsay config reload'])
}

async function reload(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.reloadConfig()
  if (output.mode === 'json') return output.json(response)
  const rows = [
    ...response.applied.map((key) => [key, 'applied']),
    ...response.needRestart.map((key) => [key, 'needs a restart']),
  ]
  if (rows.length === 0) process.stderr.write('no settings changed\n')
  else output.rows(['SETTING', 'STATE'], rows)
}
