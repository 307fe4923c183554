import { Command } from 'commander'
import type { WrittenAnswer } from '../../index.ts'
import { contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { timerMs, positiveNumber } from '../numbers.ts'
import { readValue } from '../read-payload.ts'
import { addStoreOptions, storeOf, type StoreOptions } from './store-options.ts'

interface SetOptions extends StoreOptions {
  readonly ttl?: number
}

/** `hearsay store set`. */
export function setCommand(): Command {
  const command = new Command('set')
    .description('writes a key; ends when that is durable on the agent')
    .argument('<KEY>', 'which key')
    .argument('<VALUE>', 'its value; "-" reads standard input, "@FILE" a file')
    .option('--ttl <S>', 'how long the value is there, in seconds', positiveNumber)
    .action(set)
  return examples(addStoreOptions(command), [
    'hearsay store set stock/apples 12',
    'hearsay store set config @config.json',
    'hearsay store set lock/backup web-1 --ttl 600',
  ])
}

/** `hearsay store del`. */
export function deleteCommand(): Command {
  const command = new Command('del')
    .description('deletes a key, whether it is known or not')
    .argument('<KEY>', 'which key')
    .action(remove)
  return examples(addStoreOptions(command), ['hearsay store del stock/apples'])
}

async function set(key: string, value: string, { ttl, ...options }: SetOptions): Promise<void> {
  const { client } = contextOf(options)
  const ttlMs = ttl === undefined ? undefined : timerMs(ttl)
  tell(options, await client.setKey({ ...storeOf(options), key }, await readValue(value), ttlMs))
}

async function remove(key: string, options: StoreOptions): Promise<void> {
  tell(options, await contextOf(options).client.deleteKey({ ...storeOf(options), key }))
}

/** Who has written something knows what. */
function tell(options: StoreOptions, answer: WrittenAnswer): void {
  const { output } = contextOf(options)
  if (output.mode === 'json') output.json(answer)
}
