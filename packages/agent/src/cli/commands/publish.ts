import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { readPayload } from '../read-payload.ts'

interface PublishCommandOptions extends ClientOptions {
  readonly bestEffort?: boolean
}

/** `hearsay publish`. */
export function publishCommand(): Command {
  const command = new Command('publish')
    .description('publishes a message: every member that has the topic gets it once')
    .argument('<TOPIC>', 'on which topic')
    .argument('[PAYLOAD]', 'what it carries; "-" reads standard input')
    .option('--best-effort', 'whoever misses it does not get it later: for values that the next one replaces')
    .action(run)
  return examples(addClientOptions(command), [
    'hearsay publish orders "order 1"',
    'hearsay publish prices - < prices.json',
  ])
}

async function run(topic: string, payload: string | undefined, options: PublishCommandOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.publish(
    topic,
    await readPayload(payload),
    options.bestEffort === true ? 'best-effort' : 'repaired',
  )
  if (output.mode === 'json') output.json(answer)
  else output.rows(['ID', 'SEQUENCE', 'SENT TO'], [[answer.id, String(answer.sequence), String(answer.sentTo)]])
}
