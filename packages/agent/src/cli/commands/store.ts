import { Command } from 'commander'
import { examples } from '../help.ts'
import { acceptDataLossCommand } from '../store/accept-data-loss.ts'
import { backupCommand } from '../store/backup.ts'
import { diffCommand } from '../store/diff.ts'
import { getCommand } from '../store/get.ts'
import { listCommand } from '../store/list.ts'
import { quarantineCommand } from '../store/quarantine.ts'
import { repairCommand } from '../store/repair.ts'
import { restoreCommand } from '../store/restore.ts'
import { watchCommand } from '../store/watch.ts'
import { deleteCommand, setCommand } from '../store/write.ts'

/** `hearsay store`. */
export function storeCommand(): Command {
  const command = new Command('store').description('read, write, compare and back up replicated key-value stores')
  const subcommands = [
    getCommand(),
    setCommand(),
    deleteCommand(),
    listCommand(),
    watchCommand(),
    diffCommand(),
    repairCommand(),
    backupCommand(),
    restoreCommand(),
    quarantineCommand(),
    acceptDataLossCommand(),
  ]
  for (const subcommand of subcommands) command.addCommand(subcommand)
  return examples(command, [
    'hearsay store set stock/apples 12',
    'hearsay store get stock/apples',
    'hearsay store ls stock/',
    'hearsay store diff web-2          list the keys that differ on web-2',
  ])
}
