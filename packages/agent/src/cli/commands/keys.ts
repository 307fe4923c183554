import { Command } from 'commander'
import { examples } from '../help.ts'
import { addCommand, removeCommand, useCommand } from '../keys/change.ts'
import { generateCommand } from '../keys/generate.ts'
import { listCommand, verifyCommand } from '../keys/list.ts'
import { rotateCommand } from '../keys/rotate.ts'

/** `hearsay keys`. */
export function keysCommand(): Command {
  const command = new Command('keys').description('list, rotate and change the cluster’s encryption keys')
  const subcommands = [
    listCommand(),
    verifyCommand(),
    rotateCommand(),
    addCommand(),
    useCommand(),
    removeCommand(),
    generateCommand(),
  ]
  for (const subcommand of subcommands) command.addCommand(subcommand)
  return examples(command, [
    'hearsay keys list                 list the keys installed on the members',
    'hearsay keys rotate               switch all members to a new key',
  ])
}
