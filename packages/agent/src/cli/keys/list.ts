import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import { addClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { type PoolOptions, WAN_OPTION } from './operator-key.ts'
import { assertAllSucceeded, printKeys } from './print-report.ts'

interface ListOptions extends PoolOptions {
  readonly reveal?: boolean
}

/** `hearsay keys list`. */
export function listCommand(): Command {
  const command = new Command('list')
    .description('list the fingerprints of the keys installed on the members')
    .option('--reveal', 'print the secret keys instead of their fingerprints')
    .option(...WAN_OPTION)
    .action(list)
  return examples(addClientOptions(command), ['hearsay keys list', 'hearsay keys list --reveal --json'])
}

/** `hearsay keys verify`. */
export function verifyCommand(): Command {
  const command = new Command('verify')
    .description('check that all members respond and have the same single key')
    .option(...WAN_OPTION)
    .action(verify)
  return examples(addClientOptions(command), ['hearsay keys verify && echo good'])
}

async function list({ reveal = false, ...options }: ListOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.keys(reveal, options.wan)
  printKeys(output, response)
  assertAllSucceeded(response)
}

async function verify(options: PoolOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.keys(false, options.wan)
  printKeys(output, response)
  assertAllSucceeded(response)
  const { keys, primaryKeys, expected, kept } = response
  const hasOneKey = (ignored: readonly string[] = []): boolean => {
    const [only, ...others] = Object.entries(keys).filter(([key]) => !ignored.includes(key) || key in primaryKeys)
    return others.length === 0 && only?.[1] === expected
  }
  if (hasOneKey()) return
  const wan = options.wan ? ' --wan' : ''
  if (kept === undefined || !hasOneKey(kept.keys)) {
    const advice = `unless a rotation is in progress, run "hearsay keys remove FINGERPRINT${wan}" for each spare key`
    throw new CliError(EXIT.failed, `the members do not all have the same single key: ${advice}`)
  }
  const members = Object.entries(kept.members)
  const names = escapeForTerminal(members.map(([name, status]) => `${name} (${status})`).join(', '))
  const notice = `the old key is still accepted, for ${names}: if one will not return, run "hearsay remove NAME --prune${wan}"`
  if (members.some(([, status]) => status !== 'left')) throw new CliError(EXIT.failed, notice)
  process.stderr.write(`${notice}\n`)
}
