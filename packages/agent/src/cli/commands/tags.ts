import { Command } from 'commander'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { collect, tagPairs } from '../repeatable-options.ts'

interface TagsOptions extends ClientOptions {
  readonly set: readonly string[]
  readonly delete: readonly string[]
}

/** `hearsay tags`. */
export function tagsCommand(): Command {
  const command = new Command('tags')
    .description('show or change the agent’s tags')
    .option('--set <KEY=VALUE>', 'set a tag and keep the others; repeatable', collect, [])
    .option('--delete <KEY>', 'delete a tag if it exists; repeatable', collect, [])
    .action(run)
  return examples(addClientOptions(command), ['hearsay tags', 'hearsay tags --set role=web --delete canary'])
}

async function run({ set, delete: deletedTags, ...options }: TagsOptions): Promise<void> {
  const { client, output } = createContext(options)
  const changes = { set: Object.fromEntries(tagPairs(set, '--set')), delete: deletedTags }
  const response = await (set.length + deletedTags.length === 0 ? client.tags() : client.changeTags(changes))
  if (output.mode === 'json') return output.json(response)
  const rows = Object.entries(response.tags).toSorted(([a], [b]) => (a < b ? -1 : 1))
  output.rows(['TAG', 'VALUE'], rows)
}
