import { Command } from 'commander'
import { mapBackupCommands } from '../backup/map-commands.ts'
import { examples } from '../help.ts'
import { deleteCommand, getCommand, setCommand } from '../map/key.ts'
import { largestCommand, listCommand } from '../map/list.ts'

/** `hearsay map`. */
export function mapCommand(): Command {
  const command = new Command('map').description('list, read, write and back up sharded maps')
  const subcommands = [listCommand(), largestCommand(), getCommand(), setCommand(), deleteCommand()]
  for (const subcommand of [...subcommands, ...mapBackupCommands()]) command.addCommand(subcommand)
  return examples(command, [
    'hearsay map ls                    list the maps and their memory',
    'hearsay map ls carts user:',
    'hearsay map get carts user:asha',
    'hearsay map largest carts',
    'hearsay map ls --data-dir /var/lib/shop/hearsay',
  ])
}
