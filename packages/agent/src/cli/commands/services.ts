import { Command } from 'commander'
import type { HealthStatus } from 'hearsay/plugins'
import type { AgentClient } from '../agent-client.ts'
import { fetchInstances, HEALTH_STATUSES } from '../catalog/catalog-client.ts'
import { addCatalogOptions, type CatalogOptions } from '../catalog/catalog-options.ts'
import { createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { examples } from '../help.ts'
import { colorStatus } from '../output/describe.ts'
import { printOrWatch } from '../print-or-watch.ts'

type ServiceLine = Record<HealthStatus | 'instances', number> & { name: string; tags: readonly string[] }

const HEADER = ['NAME', 'INSTANCES', 'PASSING', 'WARNING', 'CRITICAL', 'TAGS']
const CONCURRENT_REQUESTS = 8

/** `hearsay services`. */
export function servicesCommand(): Command {
  const command = new Command('services').description('list the services, with the health of their instances')
  return examples(addCatalogOptions(command).action(run), [
    'hearsay services',
    'hearsay services --watch',
    'hearsay services --dc eu-west --json',
  ])
}

function run(options: CatalogOptions): Promise<void> {
  const { client, output } = createContext(options)
  return printOrWatch(output, options, async (out) => {
    const services = (options.dc ? undefined : await fetchCounts(client)) ?? (await fetchServices(client, options.dc))
    if (out.mode === 'json') return out.json({ schema: 1, services })
    const rows = services.map(({ name, instances, passing, warning, critical, tags }) =>
      [name, instances, passing, warning, critical, tags.join(', ')].map(String),
    )
    out.rows(HEADER, rows, (column, text) => {
      const status = HEALTH_STATUSES[column - HEADER.indexOf('PASSING')]
      return status === undefined || text === '0' ? text : colorStatus(status, text)
    })
  })
}

/**
 * Asks the agent to count, in one request. Returns undefined if the Consul-compatible API must be asked instead: only
 * that API accepts a token with rules, and waits for the catalog.
 */
async function fetchCounts(client: AgentClient): Promise<ServiceLine[] | undefined> {
  const response = await client.services().catch((error: unknown) => {
    if (error instanceof CliError && error.exitCode === EXIT.timeout) throw error
    return undefined // any other lasting error recurs, and is reported then
  })
  if (response?.isReady !== true) return undefined
  return response.services
    .map(({ name, passing, warning, critical, tags }) => ({
      name,
      instances: passing + warning + critical,
      passing,
      warning,
      critical,
      tags,
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

async function fetchServices(client: AgentClient, dc: string | undefined): Promise<ServiceLine[]> {
  const tagsByName = (await client.consul('/v1/catalog/services', { query: { dc } })).json<Record<string, string[]>>()
  const summarize = async (name: string): Promise<ServiceLine> => {
    const instances = await fetchInstances(client, name, { query: { dc } })
    const counts = { passing: 0, warning: 0, critical: 0 }
    for (const { status } of instances) counts[status]++
    return { name, instances: instances.length, ...counts, tags: tagsByName[name] ?? [] }
  }
  const names = Object.keys(tagsByName).sort()
  const services: ServiceLine[] = []
  while (names.length > 0) services.push(...(await Promise.all(names.splice(0, CONCURRENT_REQUESTS).map(summarize))))
  return services
}
