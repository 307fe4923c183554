import { Command } from 'commander'
import { examples } from '../help.ts'
import { addCommand, removeCommand, useCommand } from '../keys/change.ts'
import { generateCommand } from '../keys/generate.ts'
import { listCommand, verifyCommand } from '../keys/list.ts'
import { rotateCommand } from '../keys/rotate.ts'

/** `hearsay keys`. */
export function keysCommand(): Command {
  const command = new Command('keys').description('lists and changes the keys by which the cluster is encrypted')
  const subs = [
    listCommand(),
    verifyCommand(),
    rotateCommand(),
    addCommand(),
    useCommand(),
    removeCommand(),
    generateCommand(),
  ]
  for (const sub of subs) command.addCommand(sub)
  return examples(command, [
    'hearsay keys list                 which keys the members have',
    'hearsay keys rotate               a new key for all',
  ])
}
