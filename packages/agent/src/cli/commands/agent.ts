import { Command, Option } from 'commander'
import { examples } from '../help.ts'
import { loadSparingly } from '../load-sparingly.ts'
import { type CollectedFlags, settingOptions } from './agent-flags.ts'

/** `hearsay agent`. The agent itself is imported only when the command runs, to keep `--help` fast. */
export function agentCommand(): Command {
  const command = new Command('agent')
    .description('run an agent: a cluster member with an HTTP API')
    .option('--config <FILE>', 'YAML, JSON or HCL configuration file, or a directory of such files [HEARSAY_CONFIG]')
  for (const option of settingOptions()) command.addOption(option)
  command.addOption(new Option('--demo-workload', 'used by "hearsay up"').hideHelp())
  command.action(async ({ config, ...flags }: { config?: string } & CollectedFlags) => {
    const { runAgent } = await loadSparingly(() => import('./run-agent.ts'))
    await runAgent(config, flags)
  })
  return examples(command, [
    'hearsay agent --name web-1 --bind 127.0.0.1:7946',
    'hearsay agent --bind 10.0.0.7:7946 --join 10.0.0.1 --tag role=web --key-file /etc/hearsay/key',
    'hearsay agent --on member-failed=/usr/local/bin/notify',
    'hearsay agent --config hearsay.yaml',
  ])
}
