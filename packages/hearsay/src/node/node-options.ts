import { hostname, networkInterfaces } from 'node:os'
import { encodeTags } from '../codec/index.ts'
import { isLoopback, isUnspecified, parseIp } from '../base/ip.ts'
import { utf8Length } from '../base/utf8.ts'
import { accrualOptions, type AccrualOptions } from '../protocols/detection/phi/evidence/options.ts'
import { repairOptions, type RepairOptions } from '../protocols/dissemination/index.ts'
import { type PartitionOptions, partitionOptions } from '../protocols/guard/index.ts'
import { SERF_DEFAULTS, type SerfOptions } from '../protocols/membership/serf/options.ts'
import { swimOptions, type SwimOptions } from '../protocols/membership/swim/options.ts'
import { type HostPort, parseAddress } from './address.ts'
import type { Dialect, NodeOptions, Transport } from './api.ts'
import { parseSeed } from './discovery/parse-seed.ts'
import type { Seed } from './discovery/seed-source.ts'
import { HearsayError } from './errors.ts'
import { checkOptionTypes, type OptionTypes, unknownNameMessage } from './option-types.ts'
import type { TlsFiles } from './tls/credentials.ts'
import type { Keyring } from './keyring.ts'
import { loadKeys } from './keys/load-keys.ts'
import type { KeyringManager } from './keys/keyring-manager.ts'
import type { SnapshotOptions } from './snapshot/snapshot.ts'

/** memberlist's limit on a node's metadata, in bytes. */
const META_LIMIT = 512
/** Every push-pull exchange carries the whole event buffer, at one byte per empty slot. Serf uses 512 slots. */
const MAX_EVENT_BUFFER = 65_536
/** The default port of memberlist and Serf. */
export const DEFAULT_PORT = 7946

/** Validated {@link NodeOptions}, with all defaults applied. */
export interface CheckedOptions {
  readonly name: string
  readonly bind: HostPort
  readonly advertise: HostPort
  readonly seeds: readonly Seed[]
  readonly tags: Readonly<Record<string, string>>
  readonly keyring: Keyring | undefined
  /** Modifies and persists the keyring. */
  readonly keyringManager: KeyringManager | undefined
  readonly label: string | undefined
  readonly dialect: Dialect
  readonly compress: boolean
  readonly transport: Transport
  readonly tls: TlsFiles | undefined
  readonly swim: SwimOptions
  readonly serf: SerfOptions
  readonly accrual: AccrualOptions | undefined
  /** Undefined if broadcasts are disabled. */
  readonly broadcasts: RepairOptions | undefined
  readonly partition: PartitionOptions<string> | undefined
  readonly snapshot: SnapshotOptions | undefined
}

/** All values of {@link Transport}. */
export const TRANSPORTS: readonly Transport[] = ['udp+tcp', 'tcp', 'alertmanager-tls']

/** All values of {@link Dialect}. */
export const DIALECTS: readonly Dialect[] = ['serf', 'memberlist', 'alertmanager']

const OPTION_TYPES: OptionTypes<NodeOptions> = {
  name: ['string'],
  bind: ['string'],
  advertise: ['string'],
  join: ['string', 'array'],
  tags: ['object'],
  key: ['string', 'object', 'array'],
  keyring: ['string'],
  label: ['string'],
  profile: ['string'],
  swim: ['object'],
  serf: ['object'],
  accrual: ['object'],
  broadcasts: ['boolean', 'object'],
  partition: ['object'],
  dialect: ['string'],
  transport: ['string'],
  tls: ['object'],
  insecure: ['boolean'],
  compress: ['boolean'],
  snapshot: ['string', 'boolean'],
  rejoin: ['boolean'],
  signal: ['object'],
  logger: ['object'],
}

/**
 * Validates a node's options and applies the defaults.
 *
 * @throws {HearsayError} If an option is invalid.
 * @throws {OptionError} If a setting in `swim`, `accrual` or `partition` is invalid.
 */
export function checkOptions(options: NodeOptions): CheckedOptions {
  checkOptionTypes(options, OPTION_TYPES)
  const bind = parseAddress(options.bind ?? `127.0.0.1:${DEFAULT_PORT}`, DEFAULT_PORT)
  const keyringManager = loadKeys(options)
  const keyring = keyringManager?.keyring
  const isTlsOnly = options.tls !== undefined && options.transport !== undefined && options.transport !== 'udp+tcp'
  assertSecureBind(bind, keyring !== undefined || isTlsOnly, options.insecure ?? false)
  const dialect = checkDialect(options.dialect)
  return {
    name: checkName(options.name ?? hostname()),
    bind,
    advertise: resolveAdvertise(bind, options.advertise),
    seeds: seedList(options.join).map((seed) => parseSeed(seed, DEFAULT_PORT)),
    tags: checkTags(options.tags ?? {}),
    keyring,
    keyringManager,
    label: checkLabel(options.label),
    dialect,
    compress: options.compress ?? true,
    transport: checkTransport(options),
    tls: options.tls && checkTls(options.tls),
    swim: swimOptions(options.profile, options.swim),
    serf: { ...SERF_DEFAULTS, ...checkSerf(options.serf ?? {}), enabled: dialect === 'serf' },
    accrual: options.accrual && accrualOptions(options.accrual),
    broadcasts: checkBroadcasts(options.broadcasts ?? dialect === 'serf', dialect),
    partition: options.partition && partitionOptions(options.partition),
    snapshot: checkSnapshot(options),
  }
}

/**
 * Encodes tags in their wire format.
 *
 * @throws {HearsayError} `ERR_TAGS_TOO_LARGE` above the limit; `ERR_BAD_OPTION` if a value is not a string.
 */
export function packTags(tags: Readonly<Record<string, string>>): Uint8Array {
  for (const [key, value] of Object.entries(tags)) {
    if (typeof value !== 'string') throw badOption(`tag "${key}" must be a string, got ${typeof value}`)
  }
  const meta = encodeTags(tags)
  if (meta.length > META_LIMIT) {
    const advice = 'shorten them, or keep large data elsewhere'
    throw new HearsayError('ERR_TAGS_TOO_LARGE', `tags are ${meta.length} bytes, the limit is ${META_LIMIT}: ${advice}`)
  }
  return meta
}

function checkTags(tags: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  packTags(tags)
  return { ...tags }
}

function checkName(name: string): string {
  const length = utf8Length(name)
  if (length < 1 || length > 128) throw badOption(`name is ${length} bytes, but must be 1 to 128`)
  return name
}

function checkLabel(label: string | undefined): string | undefined {
  if (label === undefined || label === '') return undefined
  if (utf8Length(label) > 255) throw badOption(`label is ${utf8Length(label)} bytes, but must be at most 255`)
  return label
}

function checkDialect(dialect: Dialect = 'serf'): Dialect {
  if (DIALECTS.includes(dialect)) return dialect
  throw badOption(`dialect is "${dialect}", but must be "serf", "memberlist" or "alertmanager"`)
}

function checkTransport({ transport = 'udp+tcp', tls }: NodeOptions): Transport {
  if (!TRANSPORTS.includes(transport))
    throw badOption(`transport is "${transport}", but must be one of ${TRANSPORTS.join(', ')}`)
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

function checkBroadcasts(value: NonNullable<NodeOptions['broadcasts']>, dialect: Dialect): RepairOptions | undefined {
  if (value === false) return undefined
  if (dialect !== 'serf') throw badOption('broadcasts require the serf dialect: plain memberlist does not support them')
  return repairOptions(value === true ? {} : value)
}

function checkSnapshot({ snapshot: path = false, rejoin = false }: NodeOptions): SnapshotOptions | undefined {
  if (path === '') throw badOption('snapshot must be a file path, not an empty string; omit it to disable snapshots')
  if (path !== false) return { path, rejoins: rejoin }
  if (rejoin) throw badOption('rejoin requires the snapshot option, which records the members to rejoin')
  return undefined
}

function checkSerf(options: Partial<SerfOptions>): Partial<SerfOptions> {
  for (const [key, value] of Object.entries(options)) {
    if (!Object.hasOwn(SERF_DEFAULTS, key))
      throw badOption(unknownNameMessage('serf option', key, Object.keys(SERF_DEFAULTS)))
    const known = SERF_DEFAULTS[key as keyof SerfOptions]
    if (typeof value !== typeof known) throw badOption(`serf.${key} is ${String(value)}, but must be a ${typeof known}`)
    if (typeof value === 'number' && !(value >= 1)) throw badOption(`serf.${key} is ${value}, but must be at least 1`)
  }
  const { eventBuffer = SERF_DEFAULTS.eventBuffer } = options
  if (!Number.isInteger(eventBuffer) || eventBuffer > MAX_EVENT_BUFFER) {
    throw badOption(`serf.eventBuffer is ${eventBuffer}, but must be an integer of at most ${MAX_EVENT_BUFFER}`)
  }
  return options
}

function assertSecureBind(bind: HostPort, isEncrypted: boolean, insecure: boolean): void {
  const ip = parseIp(bind.host)
  if (ip === undefined) {
    throw new HearsayError('ERR_BAD_ADDRESS', `bind "${bind.host}" is not a numeric IP address of this machine`)
  }
  if (isEncrypted || insecure || isLoopback(ip)) return
  throw new HearsayError(
    'ERR_INSECURE_BIND',
    `binding to ${bind.host} without encryption lets anyone who can reach it join and forge members: set key, or set insecure: true`,
  )
}

function resolveAdvertise(bind: HostPort, advertise: string | undefined): HostPort {
  if (advertise !== undefined) return checkAdvertise(parseAddress(advertise, bind.port))
  const ip = parseIp(bind.host)
  if (ip === undefined || !isUnspecified(ip)) return bind
  const family = ip.length === 4 ? 'IPv4' : 'IPv6'
  const candidates = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])
  const found = candidates.find((candidate) => !candidate.internal && candidate.family === family)
  if (found !== undefined) return { host: found.address, port: bind.port }
  throw new HearsayError(
    'ERR_NO_ADVERTISE',
    `other members cannot reach this node at ${bind.host}: set the advertise option`,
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

function seedList(join: NodeOptions['join']): readonly string[] {
  if (join === undefined) return []
  if (typeof join === 'string') return [join]
  if (join.every((seed: unknown) => typeof seed === 'string')) return join
  throw badOption('every seed in "join" must be a string, such as "10.0.0.1:7946"')
}

function badOption(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', message)
}
