import { Command } from 'commander'
import { addConsulOptions } from '../consul-options.ts'
import { examples } from '../help.ts'
import { readCommands } from '../kv/read.ts'
import { transferCommands } from '../kv/transfer.ts'
import { writeCommands } from '../kv/write.ts'

/** `hearsay kv`. */
export function kvCommand(): Command {
  const command = new Command('kv').description('read and write the Consul-compatible key-value store')
  const { get, put, del, ls, watch, cas } = { ...readCommands(), ...writeCommands() }
  for (const subcommand of [get, put, del, ls, watch, cas, ...transferCommands()])
    command.addCommand(addConsulOptions(subcommand))
  return examples(command, ['hearsay kv put app/color blue', 'hearsay kv get app/color', 'hearsay kv watch app/'])
}
