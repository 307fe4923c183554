import {
  badOption,
  checkEncodable,
  checkOptions,
  choices,
  DURATION,
  hasLoneSurrogate,
  HearsayError,
  integers,
  numbers,
  type Rules,
  SIGNAL,
  STRINGS,
  utf8Length,
  withDefaults,
  withMethods,
} from 'hearsay-common'
import { encodeTags } from '../codec/index.ts'
import { MAX_DATAGRAM_BYTES } from '../codec/packet-codec.ts'
import type { MemberLocation } from '../core/ports.ts'
import type { WitnessRecord } from '../host/witness-record.ts'
import { SERF_DEFAULTS, type SerfOptions } from '../membership/serf/options.ts'
import { MAX_META_BYTES, MAX_NAME_BYTES } from '../membership/swim/limits.ts'
import { swimOptions, type SwimOptions } from '../membership/swim/options.ts'
import { type KeyInput, parseKey } from '../transport/keyring.ts'
import { MIN_DATAGRAM_BYTES } from '../transport/path-mtu.ts'
import { type StormOptions, stormOptions } from '../transport/storm-api.ts'
import type { BaseNodeOptions, Dialect, Logger } from './api.ts'
import { type StrictSettings, strictSettings } from './identity.ts'
import { checkLocation } from './location.ts'

/**
 * The upper limit for the `eventBuffer` option. The buffer must stay small, because every push-pull carries all of it.
 */
const MAX_EVENT_BUFFER = 65_536
/** The default port of memberlist and Serf. */
export const DEFAULT_PORT = 7946

/** All values of {@link Dialect}. */
export const DIALECTS: readonly Dialect[] = ['serf', 'memberlist', 'alertmanager']

/** The validated options of the kernel, with all defaults applied. */
export interface NodeSettings {
  readonly name: string
  /** The seeds as configured. */
  readonly join: readonly string[]
  readonly location: MemberLocation
  /** The tags that the node started with. */
  readonly tags: Readonly<Record<string, string>>
  /**
   * The keys from the `key` option. Empty if a plugin loads the keys instead. Undefined if the cluster is not
   * encrypted.
   */
  readonly keys: readonly Uint8Array[] | undefined
  /**
   * @internal Whether the node generated its key itself. Such a key is not used to tell which cluster stored data
   *   belongs to.
   */
  readonly isKeyPrivate?: boolean
  readonly label: string | undefined
  /** The data directory. Undefined if the node has none. */
  readonly dataDir: string | undefined
  /** The record that votes as a witness. Undefined if the node has none. */
  readonly witness: WitnessRecord | undefined
  readonly dialect: Dialect
  readonly admission: boolean
  readonly compress: boolean
  readonly maxDatagramBytes: number
  /** Undefined unless the node runs in strict mode. */
  readonly strict: StrictSettings | undefined
  readonly swim: SwimOptions
  readonly serf: SerfOptions
  /** Undefined if storm control is off. */
  readonly storm: StormOptions | undefined
  readonly signal: AbortSignal | undefined
  readonly logger: Logger | undefined
}

/** The rules for the kernel's options. */
export const BASE_OPTION_RULES: Rules<BaseNodeOptions> = {
  name: 'string',
  join: ['string', STRINGS],
  region: 'string',
  zone: 'string',
  tags: 'object',
  key: ['string', 'object', 'array'],
  label: 'string',
  dataDir: 'string',
  witness: ['string', withMethods('a record with read() and compareAndSet()', 'read', 'compareAndSet')],
  profile: 'string',
  pauseToleranceMs: DURATION,
  swim: 'object',
  serf: 'object',
  storm: ['boolean', 'object'],
  dialect: choices(...DIALECTS),
  admission: 'boolean',
  compress: 'boolean',
  maxDatagramBytes: integers(MIN_DATAGRAM_BYTES, MAX_DATAGRAM_BYTES),
  strict: 'object',
  signal: SIGNAL,
  logger: withMethods(
    'a logger such as pino or console, with debug(), info(), warn() and error()',
    'debug',
    'info',
    'warn',
    'error',
  ),
}

/**
 * Fills in the defaults and validates the option values. The options must already satisfy {@link BASE_OPTION_RULES}.
 *
 * @throws {HearsayError} If an option is invalid.
 */
export function nodeSettings(options: BaseNodeOptions, defaultName: string): NodeSettings {
  const { dialect = 'serf', pauseToleranceMs = options.swim?.pauseToleranceMs } = options
  const tags = { ...options.tags }
  packTags(tags)
  if (options.dataDir === '') throw badOption('dataDir is empty: set it to the path of a directory, or omit it')
  return {
    name: checkName(options.name ?? defaultName),
    join: [options.join ?? []].flat(),
    location: checkLocation(options.region, options.zone),
    tags,
    keys: options.key === undefined ? undefined : keyList(options.key).map(parseKey),
    label: checkLabel(options.label),
    dataDir: options.dataDir,
    witness: checkWitness(options.witness),
    dialect,
    admission: options.admission ?? true,
    compress: options.compress ?? true,
    maxDatagramBytes: options.maxDatagramBytes ?? MAX_DATAGRAM_BYTES,
    strict: options.strict && strictSettings(options.strict),
    swim: swimOptions(options.profile, { ...options.swim, pauseToleranceMs }),
    serf: withDefaults(SERF_DEFAULTS, checkOptions(options.serf ?? {}, SERF_RULES, 'serf')),
    storm: stormOptions(options.storm),
    signal: options.signal,
    logger: options.logger,
  }
}

/**
 * Encodes tags in their wire format.
 *
 * @throws {HearsayError} `ERR_TOO_LARGE` if the tags exceed the size limit; `ERR_BAD_OPTION` if a value is not a
 *   string.
 */
export function packTags(tags: Readonly<Record<string, string>>): Uint8Array {
  if (Object.prototype.toString.call(tags) !== '[object Object]')
    throw badOption('tags must be an object of strings, such as { role: "web" }')
  for (const [key, value] of Object.entries(tags)) {
    if (typeof value !== 'string') throw badOption(`tag "${key}" must be a string, got ${typeof value}`)
    checkEncodable(`tag "${checkEncodable('the name of a tag', key)}"`, value)
  }
  const meta = encodeTags(tags)
  if (meta.length > MAX_META_BYTES) {
    const advice = 'shorten them, or keep large data elsewhere'
    throw new HearsayError('ERR_TOO_LARGE', `tags are ${meta.length} bytes, the limit is ${MAX_META_BYTES}: ${advice}`)
  }
  return meta
}

/** Returns whether two sets of tags are equal. The order does not matter. */
export function isSameTags(a: Readonly<Record<string, string>>, b: Readonly<Record<string, string>>): boolean {
  return Object.keys(a).length === Object.keys(b).length && Object.keys(a).every((key) => a[key] === b[key])
}

function checkName(name: string): string {
  const length = utf8Length(name)
  if (hasLoneSurrogate(name)) throw badOption('name contains half of a surrogate pair, which UTF-8 cannot encode')
  if (length < 1 || length > MAX_NAME_BYTES)
    throw badOption(`name is ${length} bytes, but must be 1 to ${MAX_NAME_BYTES}`)
  return name
}

function checkLabel(label: string | undefined): string | undefined {
  if (label === undefined || label === '') return undefined
  if (utf8Length(label) > 255) throw badOption(`label is ${utf8Length(label)} bytes, but must be at most 255`)
  return checkEncodable('label', label)
}

/** The validation rules for the `serf` option. Every numeric setting must be at least 1. */
const SERF_RULES: Rules<SerfOptions> = {
  ...(Object.fromEntries(Object.keys(SERF_DEFAULTS).map((name) => [name, numbers(1)])) as Rules<SerfOptions>),
  eventBuffer: integers(1, MAX_EVENT_BUFFER),
  closeOnNameConflict: 'boolean',
  coordinates: 'boolean',
}

function keyList(key: NonNullable<BaseNodeOptions['key']>): readonly KeyInput[] {
  const keys = Array.isArray(key) ? key : [key]
  if (keys.length === 0) throw new HearsayError('ERR_BAD_KEY', 'key is an empty list; omit it to disable encryption')
  return keys as readonly KeyInput[]
}

/** `createNode()` has already replaced a string with its record, so one that arrives here is for a virtual node. */
function checkWitness(witness: BaseNodeOptions['witness']): WitnessRecord | undefined {
  if (typeof witness !== 'string') return witness
  throw badOption('a virtual node cannot reach a real service: pass a MemoryRecord as witness', 'witness')
}
