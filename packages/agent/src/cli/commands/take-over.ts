import { Command } from 'commander'
import { examples } from '../help.ts'
import type { TakeOverOptions } from './run-take-over.ts'

/** `hearsay take-over`. */
export function takeOverCommand(): Command {
  const command = new Command('take-over')
    .description('go on without the missing machines, and lose the keys that only they had; run it on a survivor')
    .option('--force', 'confirm that the missing machines are off; without it, the command only says what may be lost')
    .option('--json', 'print JSON')
    .action(async (options: TakeOverOptions) => (await import('./run-take-over.ts')).runTakeOver(options))
  return examples(command, [
    'hearsay take-over                 with the HEARSAY_* variables of the application',
    'hearsay take-over --force',
    'hearsay take-over --force --join 10.0.0.2 --key-file /etc/hearsay.key',
  ])
}
