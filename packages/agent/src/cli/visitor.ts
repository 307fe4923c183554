import { randomBytes } from 'node:crypto'
import { HearsayError, type HearsayNode, type NodeOptions, PROFILES } from 'hearsay'
import { escapeForTerminal, formatHostPort, isVisitor, parseAddress, VISITOR_PREFIX } from 'hearsay-common'
import { readNodeSettings } from 'hearsay-common/settings'
import { CHOICES, DEFAULTS, findKeyring, readKeyring } from 'hearsay/unstable/admin'
import { type Agent, type AgentOptions, ConfigError, createAgent, loadConfig } from '../index.ts'
import { bindHostFor, DEFAULT_GOSSIP_PORT, localAddress } from './bind-host.ts'
import { CliError, EXIT } from './exit-codes.ts'
import type { FoundNode } from './find-node.ts'
import { onTerminationSignals } from './termination-signals.ts'

const JOIN_TIMEOUT_MS = 10_000
const SEARCH_TIMEOUT_MS = 2000
/** How long an urgent command waits for further members after the first one. */
const SETTLE_MS = 2000
/** The application's settings that name its own process, files or vote. */
const PRIVATE_SETTINGS = ['tags', 'partition', 'snapshot', 'rejoin', 'strictRevocations', 'witness', 'witnessFile']

/** The values of the flags, by setting. */
export type VisitFlags = Readonly<Record<string, readonly string[]>>

/** An agent in this process, which has joined a cluster for one command. */
export interface Visit {
  readonly agent: Agent
  /** Leaves the cluster. @throws {CliError} If the visit was cut short, or no member has its writes. */
  end(): Promise<void>
}

/**
 * Starts an agent without files, DNS or a vote, and resolves when it has joined.
 *
 * @param local - The processes of the data directory. They are seeds, and the directory has their label and maybe their key.
 * @param isLocal - Whether the application on this machine is a seed too, unless `--join` is given.
 * @throws {CliError}
 */
export async function startVisit(flags: VisitFlags, local: FoundNode | undefined, isLocal: boolean): Promise<Visit> {
  const options = visitorOptions(flags, local, isLocal && !('join' in flags))
  const agent = await options.then(createAgent).catch((cause: unknown) => {
    if (!(cause instanceof HearsayError || cause instanceof ConfigError)) throw cause
    const lacksKey = cause instanceof HearsayError && cause.code === 'ERR_INSECURE_BIND'
    const advice = 'pass the cluster key with --key-file or HEARSAY_KEY, or set HEARSAY_INSECURE_GOSSIP=yes'
    throw new CliError(EXIT.usage, lacksKey ? advice : cause.message, { cause })
  })
  const { node } = agent
  await join(agent, [(await options).join ?? []].flat(), isLocal, local)
  let isDeserted = false
  // A restarting cluster must not take the visitor for its last running member.
  const closeIfDeserted = (): void => {
    isDeserted ||= node.members().every(({ status }) => status === 'failed' || status === 'left')
    if (isDeserted) void agent.close()
  }
  node.on('fail', closeIfDeserted).on('leave', closeIfDeserted)
  let signals = 0
  let isInterrupted = false
  const stopListening = onTerminationSignals((signal) => {
    if (++signals > 1) process.exit(EXIT.interrupted)
    isInterrupted = process.listenerCount(signal) === 1 // a command with a listener ends by itself, with its own code
    if (isInterrupted) void agent.leave()
  })
  const end = async (): Promise<void> => {
    const { unconfirmed } = await agent.leave().finally(stopListening)
    if (isDeserted) throw new CliError(EXIT.unreachable, 'no member of the cluster is reachable any more')
    if (isInterrupted) throw new CliError(EXIT.interrupted, 'interrupted')
    if (unconfirmed[0] !== undefined) throw new CliError(EXIT.partial, escapeForTerminal(unconfirmed[0].message))
  }
  return { agent, end }
}

async function join(
  agent: Agent,
  seeds: readonly string[],
  isUrgent: boolean,
  local: FoundNode | undefined,
): Promise<void> {
  const { node } = agent
  const failed = new AbortController()
  const isNameTaken = (): boolean => node.findings().some(({ code }) => code === 'ERR_NAME_CONFLICT')
  const search = Promise.all(seeds.map((seed) => searchPorts(node, seed)))
  void Promise.all([node.seedsTried, search]).then(() => node.members().length === 0 && failed.abort())
  // A cluster that needs a take-over may never be ready.
  if (isUrgent) void firstMember(node).then(() => setTimeout(() => failed.abort(), SETTLE_MS).unref())
  // A cluster that is not ready itself is worth inspecting too.
  await node.ready({ timeoutMs: JOIN_TIMEOUT_MS, signal: failed.signal }).catch(() => {})
  const isOnlyLocal =
    local !== undefined && seeds.every((seed) => local.contacts.some(({ address }) => address === seed))
  // Outside the container of those processes, another cluster can have their addresses.
  const hasJoined = node
    .members()
    .some(({ instance }) => !isOnlyLocal || local.contacts.some((one) => one.instance === instance))
  if (hasJoined && !isNameTaken()) return
  const seedAdvice = isOnlyLocal
    ? `a process runs with the data directory ${local.dataDir}: check that it is not paused, and run this command in its container, with its key, TLS files and identity if it has any`
    : 'check that a member is running, and check the address, the key, HEARSAY_LABEL and HEARSAY_PORT_COUNT'
  const advice = isNameTaken() ? 'end that command, or use another identity' : seedAdvice
  const noAnswer = node.members().length > 0 ? `another cluster answers at ${seeds.join(', ')}` : 'no seed has answered'
  const problem = node.findings()[0]?.message ?? noAnswer
  await (hasJoined || node.members().length === 0 ? agent.close() : agent.leave())
  throw new CliError(EXIT.unreachable, escapeForTerminal(`${problem}; ${advice}`))
}

function firstMember(node: HearsayNode): Promise<unknown> {
  return new Promise((resolve) => (node.members().length > 0 ? resolve(undefined) : node.once('join', resolve)))
}

/** Tries the further ports of a seed, as the application does, because a reload can leave the first one free. */
async function searchPorts(node: HearsayNode, seed: string): Promise<void> {
  const count = Number(process.env['HEARSAY_PORT_COUNT'])
  if (!(count > 1) || !/^(?:[\w.-]+|\[.+])(?::\d+)?$/.test(seed)) return
  const { host, port } = parseAddress(seed, DEFAULT_GOSSIP_PORT)
  for (let next = port + 1; next < Math.min(port + count, 65_536); next++) {
    if (node.isClosed || node.members().length > 0) return
    await node.join([formatHostPort(host, next)], { timeoutMs: SEARCH_TIMEOUT_MS }).catch(() => {})
  }
}

async function visitorOptions(
  flags: VisitFlags,
  local: FoundNode | undefined,
  isLocal: boolean,
): Promise<AgentOptions> {
  const settings = new Map((await loadConfig({ flags, environment: process.env })).settings)
  for (const name of [...PRIVATE_SETTINGS, ...('keyFile' in flags ? ['key', 'keyring'] : [])]) settings.delete(name)
  const [contact] = local?.contacts ?? []
  const hasOwnKey = contact?.key === 'generated' || contact?.key === 'none'
  if (hasOwnKey) for (const name of ['key', 'keyFile', 'keyring']) settings.delete(name)
  if (!('join' in flags) && ('dataDir' in flags || contact?.key === 'generated')) settings.delete('join')
  const all = readNodeSettings(settings, { ...DEFAULTS, ...CHOICES, profiles: PROFILES }) as NodeOptions
  const dataDir = settings.get('dataDir')?.value as string | undefined
  const { name, keyring, ...options } = all
  if (options.strict !== undefined && !isVisitor(name))
    throw new CliError(
      EXIT.usage,
      `in strict mode, this command needs its own identity: issue one for a name such as ${VISITOR_PREFIX}ops, and set HEARSAY_NAME`,
    )
  const localSeeds = local?.contacts.map(({ address }) => address) ?? (isLocal ? [await localSeed()] : [])
  const seeds = [...new Set([localSeeds, options.join ?? []].flat())]
  const addressOf = (setting: 'bind' | 'advertise'): string | undefined => {
    const address = options[setting] // the application has the port of a variable
    return address === undefined || setting in flags ? address : formatHostPort(parseAddress(address, 0).host, 0)
  }
  const key = all.key ?? (local === undefined || keyring !== undefined ? undefined : keysIn(local))
  const rotatedKeys = (keyring === undefined ? findKeyring(dataDir, '.keyring', key) : readKeyring(keyring))?.keys ?? []
  return {
    ...options,
    join: seeds,
    name: isVisitor(name) ? name : VISITOR_PREFIX + randomBytes(4).toString('hex'),
    bind: addressOf('bind') ?? `${bindHostFor(seeds)}:0`,
    advertise: addressOf('advertise'),
    key: rotatedKeys.length > 0 ? rotatedKeys : key,
    label: contact?.key === undefined ? options.label : contact.label,
    insecureGossip: settings.get('insecureGossip')?.value === true || contact?.key === 'none',
    serf: { ...options.serf, leavePropagateMs: 1 },
    http: '127.0.0.1:0',
  }
}

/** Returns the keys in a data directory, or undefined if its processes have none. @throws {CliError} */
function keysIn(local: FoundNode): NodeOptions['key'] {
  const source = local.contacts[0]?.key
  const keys = source === 'none' ? undefined : local.readKeys()
  if (keys !== undefined || source === 'none' || source === undefined) return keys
  const advice =
    source === 'generated'
      ? 'its key file has been removed, so restart the application'
      : 'pass it with --key-file or HEARSAY_KEY'
  throw new CliError(
    EXIT.usage,
    escapeForTerminal(`the cluster key is not in the data directory ${local.dataDir}: ${advice}`),
  )
}

/** Returns the address of the application on this machine. Its own `join` may name only the machines that are down. */
async function localSeed(): Promise<string> {
  const { settings } = await loadConfig({ flags: {}, environment: process.env })
  const bind = settings.get('bind')?.value as string | undefined
  const { host, port } = parseAddress(bind ?? '127.0.0.1', DEFAULT_GOSSIP_PORT)
  return localAddress(formatHostPort(host, port))
}
