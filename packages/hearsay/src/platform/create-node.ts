import { networkInterfaces } from 'node:os'
import { crc32 } from 'node:zlib'
import { assertNotAborted, type HostPort, type NodeWarning, parseAddress, parseIp } from 'hearsay-common'
import { detached } from 'hearsay-common/io'
import { setCrc32 } from '../codec/index.ts'
import { setSha256 } from '../core/sha256.ts'
import type { AnyPlugin, Plugin } from '../node/plugin.ts'
import { startNode } from '../node/start-node.ts'
import type { HearsayNode } from '../assembly/plan-node.ts'
import { addressGuard, isOwnAddress } from './address-guard.ts'
import { defaultAdvertiseAddress, resolveAdvertiseAddress } from './advertise-address.ts'
import { applicationId, mayHaveMembers, membersMarker, WorkerSeedSource } from './local-peers.ts'
import { nativeSha256 } from './node-crypto.ts'
import { checkNodeOptions, isLoopbackHost, type NodeOptions, planSocketNode, SHARED_PORT_COUNT } from './options.ts'
import type { PacketFilter } from './packet-filter.ts'
import { dataDirGuard, prepareDataDir, privateKey } from './private-data.ts'
import { defaultName, replicaOptions } from './replicas.ts'
import { SocketHost } from './socket-host.ts'

/** Warning codes. Each one means that the node needs an operator's help to be in its cluster, or to keep its data. */
const CODES = [
  'ERR_NO_SEED',
  'ERR_NO_QUORUM',
  'ERR_NO_WITNESS',
  'ERR_JOIN_REFUSED',
  'ERR_NAME_CONFLICT',
  'ERR_NAME_LOST',
  'ERR_NO_ADVERTISE',
  'ERR_INVARIANT',
  'ERR_UNDECODABLE',
  'ERR_MISSED_MESSAGES',
  'ERR_BAD_OPTION',
  'ERR_MAP_FILE',
  'ERR_KEYS_LOST',
  'ERR_STORE_FULL',
  'ERR_UNAVAILABLE',
  'ERR_DISK_FULL',
  'ERR_FILE',
  'ERR_FOREIGN_CLUSTER',
]

/**
 * Returns a plugin that passes warnings to `process.emitWarning()`. It reports only the codes in `CODES`. Each code is
 * reported once, but lost and evicted keys are reported every time. The plugin stays silent if the application has a
 * logger or a `warning` listener.
 */
function processWarnings(): Plugin {
  return {
    name: 'process-warnings',
    setup(context) {
      const { node, settings } = context
      const unreported = new Set(settings.logger === undefined ? CODES : [])
      const report = ({ code, message }: NodeWarning): void => {
        if (node.listenerCount('warning') > 0 || !unreported.has(code)) return
        if (code !== 'ERR_KEYS_LOST' && code !== 'ERR_STORE_FULL') unreported.delete(code)
        process.emitWarning(`node ${node.name}: ${message}`, { type: 'HearsayWarning', code })
      }
      context.onEvent((event) => {
        if (event.type === 'warning') report(event.warning)
      })
      // A node that has started the cluster needs no seed.
      context.hook('start', () => void context.joined.then(() => unreported.delete('ERR_NO_SEED')))
      return {}
    },
  }
}

/**
 * Creates a node that listens for UDP and TCP on one port.
 *
 * The node detects failures with SWIM (Das et al., 2002) and Lifeguard (Dadgar et al., 2018), and is wire-compatible
 * with HashiCorp's memberlist and Serf. Resolves once the sockets are bound. The node contacts its seeds in the
 * background; `await node.ready()` waits until the node is in a cluster. If the node cannot join, and has neither a
 * `logger` nor a `warning` listener, it prints the reason with `process.emitWarning()`.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_BAD_ADDRESS`, `ERR_BAD_KEY`, `ERR_BAD_CERTIFICATE` or `ERR_TOO_LARGE`
 *   for an invalid option; `ERR_INSECURE_BIND` for a non-loopback address without a key; `ERR_NO_ADVERTISE` if it is
 *   unclear which address to advertise; `ERR_PORT_IN_USE`; `ERR_MISSING_DEPENDENCY` for an `mdns:` seed without the
 *   `multicast-dns` package; `ERR_ABORTED`; `ERR_NO_SUCH_FILE`, `ERR_DISK_FULL` or `ERR_FILE` if the `keyring` file is
 *   not accessible. For `dataDir`: `ERR_FILE` if another user could write to it, `ERR_FOREIGN_CLUSTER` if it was
 *   written with another label or key, `ERR_UNSUPPORTED` if a newer version has written it, and
 *   `ERR_MISSING_DEPENDENCY` without the `lmdb` package.
 * @example
 * const a = await createNode({ name: 'a', bind: '127.0.0.1:7946' })
 * const b = await createNode({ name: 'b', bind: '127.0.0.1:7947', join: a.address })
 * await b.ready()
 * console.log(b.members().map((member) => member.name)) // ['a', 'b']
 */
export function createNode<const P extends readonly AnyPlugin[] = []>(
  options: NodeOptions<P> = {},
): Promise<HearsayNode<P>> {
  return openNode(options)
}

/** Like `createNode`, with a packet filter that lets tests partition the network. */
export async function openNode<const P extends readonly AnyPlugin[] = []>(
  options: NodeOptions<P>,
  packetFilter?: PacketFilter,
): Promise<HearsayNode<P>> {
  assertNotAborted(options.signal)
  const { plan, seeds, isKeyPrivate, ...checked } = checkNodeOptions(options)
  const dataDir = options.dataDir === undefined ? undefined : await prepareDataDir(options.dataDir, options.logger)
  const guardPath = dataDir === undefined ? undefined : dataDirGuard(dataDir)
  const advertise = await (checked.advertise === undefined
    ? defaultAdvertiseAddress(checked.bind, seeds, options)
    : resolveAdvertiseAddress(checked.bind, checked.advertise))
  const { bind, portCount } = checked
  const application = portCount > 1 || (bind.port === 0 && options.bind === undefined) ? applicationId() : undefined
  const secret = isKeyPrivate ? await privateKey(dataDir, application !== undefined) : undefined
  // A node on a loopback address can be the seed only of processes on this machine.
  const isLocalSeed = plan.settings.join.length === 0 && bind.port > 0 && isLoopbackHost(advertise.host)
  const isMarked = isLocalSeed && portCount === 1
  const isAddressNew = bind.port === 0 || (isMarked ? !mayHaveMembers(bind) : isLocalSeed && application !== undefined)
  const isGuarded = !isLoopbackHost(advertise.host) && (await isOwnAddress(advertise.host))
  const hasPeers = bind.port === 0 && options.portCount === undefined && (application ?? dataDir) !== undefined
  const maxWorkers = hasPeers ? SHARED_PORT_COUNT : portCount
  const sockets = { ...checked, advertise, isAddressNew, maxWorkers, guardPath }
  setSha256(nativeSha256)
  setCrc32(crc32)
  const host = await detached(() => SocketHost.open(sockets, plan.settings.swim.streamTimeoutMs, packetFilter))
  const address = host.network.book.describe(host.network.self)
  const group = [bind, options.label, ...(isKeyPrivate ? ['private'] : [])]
  const workers =
    application === undefined || dataDir !== undefined ? undefined : new WorkerSeedSource(application, group)
  const isShared = portCount > 1 || workers !== undefined
  const own = isShared ? replicaOptions(options, advertise.port || bind.port, address, seeds, workers) : options
  // The name includes the application's id, because two applications can use the same port at different times. Their
  // workers must not be mistaken for each other.
  const name = defaultName(address, plan.settings.join.length === 0 ? application : undefined, dataDir !== undefined)
  const { settings, plugins } = planSocketNode({ ...own, dataDir, key: secret?.key ?? own.key }, name)
  return (await startNode(host, {
    settings: { ...settings, isKeyPrivate },
    plugins: [
      processWarnings(),
      loopbackWarning(seeds),
      ...(isGuarded ? [addressGuard(bind, advertise.host, checked.advertise === undefined ? seeds : [])] : []),
      ...(secret?.plugins ?? []),
      ...(isMarked ? [membersMarker(bind)] : []),
      ...plugins,
    ],
  })) as HearsayNode<P>
}

/** Returns a plugin that warns if this node advertises a loopback address, and has a member or a seed on another machine. */
function loopbackWarning(seeds: readonly HostPort[]): Plugin {
  return {
    name: 'loopback-warning',
    setup(context) {
      context.onEvent((event) => {
        if (event.type !== 'join' || !isLoopbackHost(parseAddress(context.node.address).host)) return
        // The other member may advertise a loopback address too, so only the seed shows where it runs.
        const remote = [event.member.host, ...seeds.map(({ host }) => host)].find(isRemote)
        if (remote === undefined) return
        const problem = `this node advertises ${context.node.address}, which members on other machines, such as ${remote}, cannot reach`
        const advice =
          'set bind to an address of this machine that they can reach, or to 0.0.0.0, and do not advertise a loopback address'
        context.warn({ code: 'ERR_NO_ADVERTISE', message: `${problem}: ${advice}` })
      })
      return {}
    },
  }
}

function localHosts(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address))
  } catch {
    return [] // a sandbox may forbid the call
  }
}

function isRemote(host: string): boolean {
  return parseIp(host) !== undefined && !isLoopbackHost(host) && !localHosts().includes(host)
}
