import { Command } from 'commander'
import type { KeyDifferenceLine } from '../../index.ts'
import { createContext } from '../command-context.ts'
import { EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { addStoreOptions, storeParameter, type StoreCommandOptions } from './store-options.ts'
import { dateAndTime } from './stored-cells.ts'

/** `hearsay store diff`. */
export function diffCommand(): Command {
  const command = new Command('diff')
    .description('list the keys that differ between the agent’s replica and another member’s')
    .argument('<NODE>', 'name of the other member')
    .action(run)
  return examples(addStoreOptions(command), ['hearsay store diff web-2', 'hearsay store diff web-2 --json | jq .keys'])
}

async function run(member: string, options: StoreCommandOptions): Promise<void> {
  const { client, output } = createContext(options)
  const difference = await client.compareStore({ ...storeParameter(options), with: member })
  const { keys, missingLocally, missingRemotely } = difference
  if (missingLocally + missingRemotely > 0) process.exitCode = EXIT.failed
  if (output.mode === 'json') return output.json(difference)
  if (keys.length > 0)
    output.rows(
      ['KEY', 'LOCAL', 'REMOTE'],
      keys.map(({ key, local, remote }) => [key, describeWrite(local), describeWrite(remote)]),
    )
  const unlisted = Math.max(missingLocally, missingRemotely) - keys.length
  if (unlisted > 0) process.stderr.write(`at least ${unlisted} more keys differ\n`)
}

/** Formats the time of a write, and appends "deleted" for a tombstone. Returns an empty string if the key is absent. */
function describeWrite(write: KeyDifferenceLine['local']): string {
  if (write === null) return ''
  return `${dateAndTime(write.writtenAt)}${write.isDeletion ? ' deleted' : ''}`
}
