import { Command, Option } from 'commander'
import { fetchChecks, HEALTH_STATUSES } from '../catalog/catalog-client.ts'
import { addCatalogOptions, type CatalogOptions } from '../catalog/catalog-options.ts'
import { createContext } from '../command-context.ts'
import { examples } from '../help.ts'
import { colorStatus, shorten } from '../output/describe.ts'
import { printOrWatch } from '../print-or-watch.ts'

interface ChecksOptions extends CatalogOptions {
  readonly status?: string
  readonly service?: string
  readonly node?: string
}

const HEADER = ['NODE', 'SERVICE', 'CHECK', 'STATUS', 'OUTPUT']

/** `hearsay checks`. */
export function checksCommand(): Command {
  const command = new Command('checks')
    .description('list the health checks of all nodes and services')
    .addOption(new Option('--status <STATUS>', 'show only checks with this status').choices(HEALTH_STATUSES))
    .option('--service <NAME>', 'show only the checks of this service, and the failing checks of its nodes')
    .option('--node <NODE>', 'show only the checks on this node')
  return examples(addCatalogOptions(command).action(run), [
    'hearsay checks --status critical',
    'hearsay checks --service web --watch',
  ])
}

function run(options: ChecksOptions): Promise<void> {
  const { client, output } = createContext(options)
  return printOrWatch(output, options, async (out) => {
    const all = await fetchChecks(client, options.service === undefined ? (options.status ?? 'any') : 'any', options.dc)
    const hosts = new Set(all.flatMap(({ node, service }) => (service === options.service ? node : [])))
    const checks = all.filter(
      ({ node, service, status }) =>
        (options.node ?? node) === node &&
        (options.status ?? status) === status &&
        ((options.service ?? service) === service || (service === null && status !== 'passing' && hosts.has(node))),
    )
    if (out.mode === 'json') return out.json({ schema: 1, checks })
    const rows = checks.map((check) => [check.node, check.service ?? '', check.id, check.status, shorten(check.output)])
    out.rows(HEADER, rows, (column, text) => (HEADER[column] === 'STATUS' ? colorStatus(text) : text))
  })
}
