import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { assertAll, showKeys } from './show-report.ts'

interface ListOptions extends ClientOptions {
  readonly reveal?: boolean
}

/** `hearsay keys list`. */
export function listCommand(): Command {
  const command = new Command('list')
    .description('which keys the members have, by fingerprint')
    .option('--reveal', 'show the keys themselves: secrets')
    .action(list)
  return examples(addClientOptions(command), ['hearsay keys list', 'hearsay keys list --reveal --json'])
}

/** `hearsay keys verify`. */
export function verifyCommand(): Command {
  const command = new Command('verify')
    .description('whether all members answer, and have one key, the same')
    .action(verify)
  return examples(addClientOptions(command), ['hearsay keys verify && echo good'])
}

async function list({ reveal = false, ...options }: ListOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.keys(reveal)
  showKeys(output, answer)
  assertAll(answer)
}

async function verify(options: ClientOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const answer = await client.keys(false)
  showKeys(output, answer)
  assertAll(answer)
  const [count, ...others] = Object.values(answer.keys)
  if (others.length === 0 && count === answer.expected) return
  const advice = 'a change of keys is under way, or was not brought to its end'
  throw new CliError(EXIT.failed, `the members do not have one key, the same: ${advice}; see "hearsay status"`)
}
