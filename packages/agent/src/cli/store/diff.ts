import { Command } from 'commander'
import type { KeyDifferenceLine } from '../../index.ts'
import { contextOf } from '../command-context.ts'
import { EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { addStoreOptions, storeOf, type StoreOptions } from './store-options.ts'
import { dateAndTime } from './stored-cells.ts'

/** `hearsay store diff`. */
export function diffCommand(): Command {
  const command = new Command('diff')
    .description('compares the agent’s copy with that of another member: which keys differ, and when each was written')
    .argument('<NODE>', 'the name of the other member')
    .action(run)
  return examples(addStoreOptions(command), ['hearsay store diff web-2', 'hearsay store diff web-2 --json | jq .keys'])
}

async function run(member: string, options: StoreOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const difference = await client.compareStore({ ...storeOf(options), with: member })
  const { keys, missingHere, missingThere } = difference
  if (missingHere + missingThere > 0) process.exitCode = EXIT.failed
  if (output.mode === 'json') return output.json(difference)
  if (keys.length > 0)
    output.rows(
      ['KEY', 'HERE', 'THERE'],
      keys.map(({ key, here, there }) => [key, describeWrite(here), describeWrite(there)]),
    )
  const unnamed = Math.max(missingHere, missingThere) - keys.length
  if (unnamed > 0) process.stderr.write(`at least ${unnamed} more keys differ\n`)
}

/** When, and "deleted" if it was that; nothing if nothing is known. */
function describeWrite(write: KeyDifferenceLine['here']): string {
  if (write === null) return ''
  return `${dateAndTime(write.writtenAt)}${write.isDeletion ? ' deleted' : ''}`
}
