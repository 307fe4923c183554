import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { type CollectedFlags, settingOptions } from './agent-flags.ts'

/** `hearsay config`. */
export function configCommand(): Command {
  const command = new Command('config').description('shows the settings of an agent, or has them read again')
  return examples(command.addCommand(printCommand()).addCommand(reloadCommand()), [
    'hearsay config print --config hearsay.yaml --origins',
    'hearsay config reload',
  ])
}

/** Takes what `hearsay agent` takes. */
function printCommand(): Command {
  const command = new Command('print')
    .description('prints the settings that "hearsay agent" would run by here; keys are hidden')
    .option('--config <FILE>', 'YAML or JSON, or a folder of such files [HEARSAY_CONFIG]')
    .option('--origins', 'says which file, variable or flag has set each')
    .option('--json', 'one JSON object, for programs')
  for (const option of settingOptions()) command.addOption(option)
  command.action(async (given: { config?: string; origins?: boolean; json?: boolean } & CollectedFlags) => {
    const { printConfig } = await import('./print-config.ts')
    await printConfig(given)
  })
  return examples(command, ['hearsay config print --origins', 'hearsay config print --config /etc/hearsay --json'])
}

function reloadCommand(): Command {
  const command = new Command('reload')
    .description('makes the agent read its configuration again: what can change now does, or nothing if it is wrong')
    .action(reload)
  return examples(addClientOptions(command), ['hearsay config reload'])
}

async function reload(options: ClientOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.reloadConfig()
  if (output.mode === 'json') return output.json(answer)
  const rows = [
    ...answer.applied.map((key) => [key, 'applied']),
    ...answer.needRestart.map((key) => [key, 'needs a restart']),
  ]
  if (rows.length === 0) process.stderr.write('nothing has changed\n')
  else output.rows(['SETTING', 'STATE'], rows)
}
