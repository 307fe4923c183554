import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { readPayload } from '../read-payload.ts'

interface EventOptions extends ClientOptions {
  readonly coalesce?: boolean
}

/** `hearsay event`. */
export function eventCommand(): Command {
  const command = new Command('event')
    .description('fires a user event: every member gets it once')
    .argument('<NAME>', 'what it is called')
    .argument('[PAYLOAD]', 'what it carries; "-" reads standard input')
    .option('--coalesce', 'receivers may keep only the latest of its name')
    .action(run)
  return examples(addClientOptions(command), ['hearsay event deploy v42', 'hearsay event config - < settings.json'])
}

async function run(name: string, payload: string | undefined, options: EventOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.event(name, await readPayload(payload), options.coalesce ?? false)
  if (output.mode === 'json') output.json(answer)
  else
    output.rows(['EVENT', 'LAMPORT TIME', 'OTHER MEMBERS'], [[name, String(answer.ltime), String(answer.recipients)]])
}
