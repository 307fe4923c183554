import { hostname } from 'node:os'
import { formatHostPort, type HostPort, parseAddress } from 'hearsay-common'
import type { AnyPlugin, Plugin } from '../node/plugin.ts'
import { DEFAULT_PORT } from '../node/settings.ts'
import type { NodeOptions } from './options.ts'

type AnyNodeOptions = NodeOptions<readonly AnyPlugin[]>

/**
 * How often a replica checks its connection to the first replica, which listens on the first port of the range. The
 * interval is short, because a restarted first replica could otherwise form a separate cluster.
 */
const FIRST_PORT_CHECK_MS = 500
/**
 * Timings for the port search. It waits `timeoutMs` for each port to respond, and pauses for `pauseMs` after trying all
 * ports.
 */
const SEARCH = { timeoutMs: 1000, pauseMs: 15_000 } as const

/**
 * Returns the default name for a node with the given advertised address. Nodes on different ports of a host get
 * different names.
 */
export function defaultName(address: string): string {
  const { port } = parseAddress(address)
  return port === DEFAULT_PORT ? hostname() : `${hostname()}-${port}`
}

/**
 * Returns the options for one of several replicas that share a host and a configuration. The replica on the first port
 * of the port range is the seed for the others.
 *
 * @param firstPort - The first advertised port of the range.
 * @param address - The address that this replica advertises.
 * @param fixedSeeds - The seeds that are addresses or host names.
 */
export function replicaOptions(
  shared: AnyNodeOptions,
  firstPort: number,
  address: string,
  fixedSeeds: readonly HostPort[],
): AnyNodeOptions {
  const hosts = fixedSeeds.filter(({ port }) => port === firstPort)
  const options = { ...shared, plugins: [...(shared.plugins ?? []), portSearch(hosts, shared.portCount ?? 1)] }
  const { host, port } = parseAddress(address)
  const seeds = [options.join ?? []].flat()
  if (port === firstPort) return seeds.length > 0 ? options : { ...options, join: address }
  const firstAddress = formatHostPort(host, firstPort)
  return {
    ...options,
    join: [...new Set([...seeds, firstAddress])],
    ...(typeof options.snapshot === 'string' && { snapshot: `${options.snapshot}.${port}` }),
    plugins: [...options.plugins, firstPortWatcher(firstAddress)],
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
      const isOver = (): boolean => isReady || node.isClosed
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

/**
 * Returns a plugin that makes this node rejoin the first replica whenever that replica is missing. The first replica
 * listens on the first port of the port range. It cannot reconnect by itself after a restart, because it does not know
 * the other replicas' ports.
 */
function firstPortWatcher(firstAddress: string): Plugin {
  return {
    name: 'first-port-watcher',
    setup(context) {
      const { node, host } = context
      let isLeaving = false
      const check = async (): Promise<void> => {
        if (isLeaving || node.isClosed) return
        const isMember = node.members().some(({ address, status }) => address === firstAddress && status === 'alive')
        if (!isMember) await node.join(firstAddress, { replay: true })
        host.schedule(FIRST_PORT_CHECK_MS, () => void check())
      }
      context.hook('start', () => void context.joined.then(check))
      context.hook('leave', () => {
        isLeaving = true
      })
      return {}
    },
  }
}
