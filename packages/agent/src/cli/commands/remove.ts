import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'

interface RemoveCommandOptions extends ClientOptions {
  readonly prune?: boolean
  readonly force?: boolean
}

/** `hearsay remove`. */
export function removeCommand(): Command {
  const command = new Command('remove')
    .description('remove a failed member that will not return, and wait until that has been broadcast')
    .argument('<NODE>', 'member name')
    .option('--prune', 'delete the member from all member lists immediately')
    .option('--force', 'proceed even if the member appears alive, or is not listed; a live member refutes the removal')
    .action(run)
  return examples(addClientOptions(command), ['hearsay remove web-3', 'hearsay remove web-3 --prune'])
}

async function run(name: string, { prune = false, force = false, ...options }: RemoveCommandOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.remove(name, { prune, force })
  if (output.mode === 'json') output.json(response)
}
