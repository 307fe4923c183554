import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { readPayload } from '../read-payload.ts'

interface EventOptions extends ClientOptions {
  readonly coalesce?: boolean
}

/** `hearsay event`. */
export function eventCommand(): Command {
  const command = new Command('event')
    .description('send a user event to every member')
    .argument('<NAME>', 'event name')
    .argument('[PAYLOAD]', 'event payload; "-" reads standard input')
    .option('--coalesce', 'allow receivers to keep only the latest event with this name')
    .action(run)
  return examples(addClientOptions(command), ['hearsay event deploy v42', 'hearsay event config - < settings.json'])
}

async function run(name: string, payload: string | undefined, options: EventOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.event(name, await readPayload(payload), options.coalesce ?? false)
  if (output.mode === 'json') output.json(response)
  else
    output.rows(
      ['EVENT', 'LAMPORT TIME', 'OTHER MEMBERS'],
      [[name, String(response.ltime), String(response.recipients)]],
    )
}
