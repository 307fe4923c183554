import { hostname } from 'node:os'
import { formatHostPort, type HostPort, parseAddress } from 'hearsay-common'
import type { AnyPlugin, Plugin } from '../node/plugin.ts'
import { DEFAULT_PORT } from '../node/settings.ts'
import type { NodeOptions } from './options.ts'

type AnyNodeOptions = NodeOptions<readonly AnyPlugin[]>

/**
 * How often a replica checks that it is connected to the replica on the range's first port. Keep it short, or that
 * replica may start a separate cluster after a restart.
 */
const FIRST_PORT_CHECK_MS = 500
/** How long the port search waits for each port to respond, and how long it pauses after trying all ports. */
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
 * Returns the options for one of several replicas that share a host and a configuration. Each replica joins the replica
 * on the first port of the port range.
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
 * Returns a plugin that tries each seed host's higher ports until the node is ready. After a reload, the first port may
 * be unused on every host. The plugin does nothing unless the application has set `portCount`.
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
 * Returns a plugin that rejoins the replica on the range's first port whenever it is missing. That replica cannot
 * reconnect by itself after a restart, because it does not know the other ports.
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
