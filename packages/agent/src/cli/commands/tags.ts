import { Command } from 'commander'
import { addClientOptions, type ClientOptions, contextOf } from '../command-context.ts'
import { examples } from '../help.ts'
import { collect, tagPairs } from '../repeated.ts'

interface TagsOptions extends ClientOptions {
  readonly set: readonly string[]
  readonly delete: readonly string[]
}

/** `hearsay tags`. */
export function tagsCommand(): Command {
  const command = new Command('tags')
    .description('the agent’s own tags; changes them, and tells the cluster')
    .option('--set <KEY=VALUE>', 'sets a tag, and leaves the others; may be repeated', collect, [])
    .option('--delete <KEY>', 'deletes a tag, if it is there; may be repeated', collect, [])
    .action(run)
  return examples(addClientOptions(command), ['hearsay tags', 'hearsay tags --set role=web --delete canary'])
}

async function run({ set, delete: unwanted, ...options }: TagsOptions): Promise<void> {
  const { client, output } = contextOf(options)
  const changes = { set: Object.fromEntries(tagPairs(set, '--set')), delete: unwanted }
  const answer = await (set.length + unwanted.length === 0 ? client.tags() : client.changeTags(changes))
  if (output.mode === 'json') return output.json(answer)
  const rows = Object.entries(answer.tags).toSorted(([a], [b]) => (a < b ? -1 : 1))
  output.rows(['TAG', 'VALUE'], rows)
}
