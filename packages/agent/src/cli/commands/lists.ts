import { Command } from 'commander'
import { escapeForTerminal } from 'hearsay-common'
import { addClientOptions, type ClientOptions, createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import type { Output } from '../output/output.ts'

/** `hearsay topics`. */
export function topicsCommand(): Command {
  const command = new Command('topics').description('list the topics of the cluster').action(listTopics)
  return examples(addClientOptions(command), ['hearsay topics', 'hearsay topics --join 10.0.0.1'])
}

/** `hearsay stores`. */
export function storesCommand(): Command {
  const command = new Command('stores').description('list the replicated stores of the cluster').action(listStores)
  return examples(addClientOptions(command), ['hearsay stores', 'hearsay stores --join 10.0.0.1'])
}

async function listTopics(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.topics()
  print(output, response, response.topics, ['name', 'publishers', 'subscribers', 'published', 'gaps'])
}

async function listStores(options: ClientOptions): Promise<void> {
  const { client, output } = createContext(options)
  const response = await client.clusterStores()
  print(output, response, response.stores, ['name', 'size', 'replicas', 'codec'])
}

function print<Column extends string>(
  output: Output,
  response: { readonly silent: readonly string[]; readonly isTruncated: boolean },
  items: readonly Record<NoInfer<Column>, string | number | null>[],
  columns: readonly Column[],
): void {
  const header = columns.map((column) => column.toUpperCase())
  const rows = items.map((item) => columns.map((column) => String(item[column] ?? '')))
  const silent = escapeForTerminal(response.silent.join(', '))
  if (output.mode === 'json') output.json(response)
  else output.rows(header, rows)
  if (response.isTruncated) throw new CliError(EXIT.partial, 'the cluster has more than can be listed')
  if (silent !== '')
    throw new CliError(EXIT.partial, `the list may be incomplete, because no answer came from: ${silent}`)
}
