import { hostname } from 'node:os'
import {
  badOption,
  choices,
  HearsayError,
  type HostPort,
  isLoopback,
  isUnspecified,
  parseAddress,
  parseIp,
  type Rules,
} from 'hearsay-common'
import type { TlsFiles } from 'hearsay-common/node'
import type { AnyPlugin, Plugin } from '../node/plugin.ts'
import { DEFAULT_PORT } from '../node/settings.ts'
import type { NodePlan } from '../node/start-node.ts'
import { planNode, type PortableNodeOptions } from '../assembly/plan-node.ts'
import { parseSeedSource } from './discovery/parse-seed.ts'
import { applicationId } from './local-peers.ts'
import { parseWitness } from './witness/parse-witness.ts'

/** The network transport for packets. See {@link SocketOptions.transport}. */
export type Transport = 'udp+tcp' | 'tcp' | 'alertmanager-tls'

/** All values of {@link Transport}. */
export const TRANSPORTS: readonly Transport[] = ['udp+tcp', 'tcp', 'alertmanager-tls']

/** The options of `createNode()` that configure its sockets. */
export interface SocketOptions {
  /**
   * The address to listen on, as `host:port` with an IP address or `localhost`, which means 127.0.0.1. Port 0 picks a
   * free port. Default: `'127.0.0.1:7946'` with `join`, `advertise`, `portCount` or `snapshot`, and otherwise a free
   * port on loopback.
   *
   * A node with none of these options is private: it generates its own key, so other nodes cannot join it by its
   * address. A node with `dataDir`, a non-loopback `bind` and no `join` is private too. A node with `key`, `keyring`,
   * `tls` or `insecure` is never private.
   */
  readonly bind?: string | undefined
  /**
   * How many consecutive ports to try, starting with the port of `bind`. This lets several processes on a host share
   * one configuration. Each node binds the first free port, and then joins the others. If
   * the bound port is N above the starting port, N is also added to the advertised port.
   *
   * Default: 64 with `dataDir`, in a `node:cluster` worker or under pm2. Also 64 if the node has no `name` and one of
   * its seeds has the same port as `bind`. Otherwise 1.
   */
  readonly portCount?: number | undefined
  /**
   * The address at which other members reach this node. Set it explicitly behind NAT or a port mapping. A host name is
   * resolved once, when the node starts. Default: `bind`. If `bind` is `0.0.0.0` or `[::]`, the node uses the interface
   * that leads to the seeds, or else the interface with the default route.
   */
  readonly advertise?: string | undefined
  /**
   * The network transport.
   *
   * - `'udp+tcp'` (default): uses UDP and TCP, as memberlist does. If a hearsay peer is unreachable over UDP, the node
   *   falls back to TCP.
   * - `'tcp'`: for networks without UDP. Packets use persistent TCP connections, which only hearsay nodes support.
   * - `'alertmanager-tls'`: the transport of Alertmanager's `--cluster.tls-config`. Requires `tls`.
   */
  readonly transport?: Transport | undefined
  /**
   * The paths of the PEM files for mutual TLS. Setting this option enables mutual TLS on all TCP connections. Peers
   * without a certificate signed by `ca` are rejected, so every member needs this option. Serf does not support TLS.
   * UDP traffic is protected only by `key`. The files are reloaded when they change.
   */
  readonly tls?: TlsFiles | undefined
  /** Allows binding to a non-loopback address without a key. Default: `false`. */
  readonly insecure?: boolean | undefined
}

/** Options for `createNode()`. `P` is the list of additional plugins. */
export type NodeOptions<P extends readonly AnyPlugin[] = readonly []> = PortableNodeOptions<P> & SocketOptions

/** Validated {@link SocketOptions}, with all defaults applied. */
export interface SocketSettings {
  /** The address to listen on. Port 0 picks a free port. */
  readonly bind: HostPort
  /** How many consecutive ports to try. */
  readonly portCount: number
  /**
   * The address to advertise. Port 0 means the port that the node binds. If `portCount` makes the node bind a higher
   * port, the advertised port is later shifted by the same amount.
   */
  readonly advertise: HostPort
  readonly transport: Transport
  readonly tls: TlsFiles | undefined
  /** How many nodes may share a durable folder. Default: `portCount`. */
  readonly maxWorkers?: number
  /** Runs before the host opens, lists or changes a path, and throws to prevent that. */
  readonly guardPath?: ((path: string) => void) | undefined
  /** See `NodeHost.isAddressNew`. Default: whether the port is 0. */
  readonly isAddressNew?: boolean
}

/** Validated {@link NodeOptions}. */
export interface CheckedOptions extends Omit<SocketSettings, 'advertise'> {
  readonly plan: NodePlan
  /** Whether the node generates its own key, because none of its settings is meant to let other nodes join. */
  readonly isKeyPrivate: boolean
  /** The address to advertise. Undefined if the node must detect its address. */
  readonly advertise: HostPort | undefined
  /** The seeds that are addresses or host names, rather than discovery sources. */
  readonly seeds: readonly HostPort[]
}

/** The default `portCount` when several processes appear to share one configuration. */
export const SHARED_PORT_COUNT = 64
const MAX_PORT = 65_535

const SOCKET_OPTION_RULES: Rules<SocketOptions> = {
  bind: 'string',
  portCount: 'number',
  advertise: 'string',
  transport: choices(...TRANSPORTS),
  tls: 'object',
  insecure: 'boolean',
}

/**
 * Validates a node's options and applies the defaults, without opening anything.
 *
 * @throws {HearsayError} If an option is invalid.
 */
export function checkNodeOptions(options: NodeOptions<readonly AnyPlugin[]>): CheckedOptions {
  const plan = planSocketNode(options, hostname())
  const needsPort =
    plan.settings.join.length > 0 || (options.advertise ?? options.portCount) !== undefined || Boolean(options.snapshot)
  const given = parseAddress(options.bind ?? `127.0.0.1:${needsPort ? DEFAULT_PORT : 0}`, DEFAULT_PORT)
  const bind = given.host.toLowerCase() === 'localhost' ? { ...given, host: '127.0.0.1' } : given
  const transport = checkTransport(options)
  const tls = options.tls && checkTls(options.tls)
  const isEncrypted = plan.settings.keys !== undefined || (tls !== undefined && transport !== 'udp+tcp')
  const hasAccessSettings =
    isEncrypted || tls !== undefined || options.insecure === true || plan.settings.join.length > 0
  const isContainer = options.dataDir !== undefined && !isLoopbackHost(bind.host)
  const isKeyPrivate = !hasAccessSettings && (isContainer || (options.bind === undefined && !needsPort))
  assertSecureBind(bind, isEncrypted || isKeyPrivate, options.insecure ?? false)
  const seeds = plan.settings.join
    .filter((seed) => parseSeedSource(seed, DEFAULT_PORT) === undefined)
    .map((seed) => parseAddress(seed, DEFAULT_PORT))
  const advertise =
    options.advertise === undefined ? undefined : checkAdvertise(parseAddress(options.advertise, bind.port))
  const portCount = checkPortCount(options, bind, advertise, seeds)
  return { plan, isKeyPrivate, bind, portCount, advertise, seeds, transport, tls }
}

/** Returns whether a host is a numeric loopback address. */
export function isLoopbackHost(host: string): boolean {
  const ip = parseIp(host)
  return ip !== undefined && isLoopback(ip)
}

/** Like `planNode()`, for options that include {@link SocketOptions}. */
export function planSocketNode(options: NodeOptions<readonly AnyPlugin[]>, defaultName: string): NodePlan {
  if (typeof options.witness !== 'string') return planNode(options, defaultName, SOCKET_OPTION_RULES)
  const witness = parseWitness(options.witness)
  const { settings, plugins } = planNode({ ...options, witness }, defaultName, SOCKET_OPTION_RULES)
  const closer: Plugin = {
    name: 'witness-connection',
    setup(context) {
      context.hook('close', () => witness.close?.())
      return {}
    },
  }
  return { settings, plugins: [closer, ...plugins] } // the first plugin closes last
}

function checkPortCount(
  { portCount, name, dataDir }: NodeOptions<readonly AnyPlugin[]>,
  bind: HostPort,
  advertise: HostPort | undefined,
  seeds: readonly HostPort[],
): number {
  const max = bind.port === 0 ? 1 : MAX_PORT - Math.max(bind.port, advertise?.port ?? 0) + 1
  if (portCount === undefined) {
    const isWorker = applicationId() !== undefined
    const isReplica = name === undefined && seeds.some(({ port }) => port === bind.port)
    return isWorker || isReplica || dataDir !== undefined ? Math.min(SHARED_PORT_COUNT, max) : 1
  }
  if (Number.isInteger(portCount) && portCount >= 1 && portCount <= max) return portCount
  throw badOption(`portCount is ${portCount}, but must be an integer from 1 to ${max} if the port is ${bind.port}`)
}

function checkTransport({ transport = 'udp+tcp', tls }: SocketOptions): Transport {
  if (transport !== 'alertmanager-tls' || tls !== undefined) return transport
  throw badOption(
    'transport "alertmanager-tls" requires the tls option, with the paths of a certificate, its key and the CA',
  )
}

function checkTls(files: TlsFiles): TlsFiles {
  const value: Readonly<Record<string, unknown>> = { ...files }
  const missing = ['cert', 'key', 'ca'].find((name) => typeof value[name] !== 'string' || value[name] === '')
  if (missing !== undefined) throw badOption(`tls.${missing} must be the path of a PEM file`)
  return files
}

function assertSecureBind(bind: HostPort, isEncrypted: boolean, insecure: boolean): void {
  const ip = parseIp(bind.host)
  if (ip === undefined) {
    throw new HearsayError('ERR_BAD_ADDRESS', `bind "${bind.host}" is not a numeric IP address of this machine`)
  }
  if (isEncrypted || insecure || isLoopback(ip)) return
  throw new HearsayError(
    'ERR_INSECURE_BIND',
    `binding to ${bind.host} without encryption lets anyone who can reach it join and forge members: set key, or set insecure: true (in an agent, insecureGossip)`,
  )
}

function checkAdvertise(address: HostPort): HostPort {
  const ip = parseIp(address.host)
  if (ip === undefined || !isUnspecified(ip)) return address
  throw new HearsayError(
    'ERR_NO_ADVERTISE',
    `cannot advertise "${address.host}": use an address that other members can reach`,
  )
}
