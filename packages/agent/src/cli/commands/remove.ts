import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'

interface RemoveCommandOptions extends ClientOptions {
  readonly prune?: boolean
  readonly force?: boolean
  readonly wan?: boolean
}

/** `hearsay remove`. */
export function removeCommand(): Command {
  const command = new Command('remove')
    .description('remove a failed member that will not return, and wait until that has been broadcast')
    .argument('<NODE>', 'member name')
    .option('--prune', 'delete the member from all member lists immediately')
    .option('--force', 'proceed even if the member appears alive, or is not listed; a live member refutes the removal')
    .option('--wan', 'remove the gateway NODE.DATACENTER from the WAN pool; the agent must be a gateway')
    .action(run)
  return examples(addClientOptions(command), ['hearsay remove web-3', 'hearsay remove web-3 --prune'])
}

async function run(name: string, { prune = false, force = false, ...options }: RemoveCommandOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.remove(name, { prune, force, wan: options.wan })
  if (response.unlisted && !force) {
    // The agent has sent the removal anyway, for the members that have not answered.
    const advice = 'check the name with "hearsay members" or "hearsay doctor", or use --force'
    const problem = `unknown member "${escapeForTerminal(name)}": no member that has answered lists it or waits for it`
    throw new CliError(EXIT.notFound, `${problem}; ${advice}`)
  }
  if (output.mode === 'json') output.json(response)
}
