import { Command } from 'commander'
import { formatHostPort } from 'hearsay-common'
import { createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { colorStatus, shorten } from '../output/describe.ts'
import { printOrWatch } from '../print-or-watch.ts'
import { fetchInstances, type InstanceLine } from './catalog-client.ts'
import {
  addCatalogOptions,
  addInstanceFilters,
  type CatalogOptions,
  type InstanceFilters,
  instanceQuery,
} from './catalog-options.ts'

const HEADER = ['NODE', 'ID', 'ADDRESS', 'STATUS', 'TAGS', 'PROBLEM']

/** `hearsay service show`, the default subcommand. */
export function showCommand(): Command {
  const command = new Command('show').description('list the instances of a service').argument('<NAME>', 'the service')
  return examples(addCatalogOptions(addInstanceFilters(command)).action(run), [
    'hearsay service show web',
    'hearsay service web --passing --tag v2 --json',
  ])
}

function run(name: string, options: CatalogOptions & InstanceFilters): Promise<void> {
  const { client, output } = createContext(options)
  return printOrWatch(output, options, async (out) => {
    const instances = await fetchInstances(client, name, { query: { dc: options.dc, ...instanceQuery(options) } })
    if (instances.length === 0 && options.watch !== true) {
      const isFiltered = options.passing === true || options.tag.length > 0
      const advice = isFiltered ? `see all of them with "hearsay service ${name}"` : 'see "hearsay services"'
      throw new CliError(EXIT.notFound, `the service "${name}" has no ${isFiltered ? 'such ' : ''}instances: ${advice}`)
    }
    if (out.mode === 'json') return out.json({ schema: 1, name, instances })
    out.rows(HEADER, instances.map(toRow), (column, text) => (HEADER[column] === 'STATUS' ? colorStatus(text) : text))
  })
}

function toRow({ node, id, address, port, status, tags, checks }: InstanceLine): string[] {
  const worst = status === 'passing' ? undefined : checks.find((check) => check.status === status)
  const problem = worst === undefined ? '' : shorten(worst.output || `${worst.id} is ${status}`)
  return [node, id, formatHostPort(address, port), status, tags.join(', '), problem]
}
