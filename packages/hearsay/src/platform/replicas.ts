import { hostname } from 'node:os'
import { formatHostPort, type HostPort, parseAddress } from 'hearsay-common'
import type { SeedSource } from '../host/seed-source.ts'
import type { AnyPlugin, Plugin } from '../node/plugin.ts'
import { DEFAULT_PORT } from '../node/settings.ts'
import { isLoopbackHost, type NodeOptions } from './options.ts'

type AnyNodeOptions = NodeOptions<readonly AnyPlugin[]>

/**
 * Timings for the port search. It waits `timeoutMs` for each port to respond, and pauses for `pauseMs` after trying all
 * ports.
 */
const SEARCH = { timeoutMs: 1000, pauseMs: 15_000 } as const

/**
 * Returns the default name for a node with the given advertised address. Nodes on different ports of a host get
 * different names.
 */
export function defaultName(address: string, application?: string, hasDataDir = false): string {
  const { host, port } = parseAddress(address)
  // Include the IP address, because containers that share a data directory can have the same host name and port.
  if (hasDataDir && !isLoopbackHost(host)) return `${hostname()}-${host.replaceAll(/[.:]/g, '-')}-${port}`
  if (application !== undefined) return `${hostname()}-${application.slice(0, 6)}-${port}`
  return port === DEFAULT_PORT ? hostname() : `${hostname()}-${port}`
}

/**
 * Returns the options for one of several replicas that share a host and a configuration.
 *
 * @param firstPort - The first advertised port of the range.
 * @param address - The address that this replica advertises.
 * @param fixedSeeds - The seeds that are addresses or host names.
 * @param workers - Finds the other replicas. Without it or a data directory, the replica on the first port is the seed.
 */
export function replicaOptions(
  shared: AnyNodeOptions,
  firstPort: number,
  address: string,
  fixedSeeds: readonly HostPort[],
  workers?: SeedSource,
): AnyNodeOptions {
  const { host, port } = parseAddress(address)
  const seeds = [shared.join ?? []].flat()
  const isFirst = port === firstPort
  const isFirstSeed = workers === undefined && shared.dataDir === undefined
  const mayStart = seeds.length === 0 && isFirstSeed
  const hosts = mayStart ? [{ host, port: firstPort }] : fixedSeeds.filter((seed) => seed.port === firstPort)
  const local = isFirstSeed && !isFirst ? [formatHostPort(host, firstPort)] : []
  const finder: Plugin = {
    name: 'workers',
    setup({ membership }) {
      if (workers !== undefined) membership.addSeeds(workers)
      return {}
    },
  }
  return {
    ...shared,
    plugins: [...(shared.plugins ?? []), finder, portSearch(hosts, shared.portCount ?? 1)],
    join: [...new Set([...seeds, ...local, ...(mayStart ? [address] : [])])],
    ...(typeof shared.snapshot === 'string' && !isFirst && { snapshot: `${shared.snapshot}.${port}` }),
  }
}

/**
 * Returns a plugin that tries `portCount` consecutive ports on each seed host, until the node is ready. The search is
 * needed because a reload can leave the seed's configured port without a listener. The plugin does nothing unless the
 * application has set `portCount`.
 */
function portSearch(seeds: readonly HostPort[], portCount: number): Plugin {
  return {
    name: 'port-search',
    setup(context) {
      const { node, host } = context
      let isReady = false
      const isOver = (): boolean => isReady || node.isClosed || seeds.length === 0
      const search = async (): Promise<void> => {
        for (let offset = 1; offset < portCount && !isOver(); offset++) {
          const addresses = seeds.map((seed) => formatHostPort(seed.host, seed.port + offset))
          await node.join(addresses, { timeoutMs: SEARCH.timeoutMs })
        }
        if (!isOver()) host.schedule(SEARCH.pauseMs, () => void search())
      }
      context.hook('start', () => {
        void context.joined.then(() => (isReady = true))
        void node.seedsTried.then(() => host.defer(() => void search()))
      })
      return {}
    },
  }
}
