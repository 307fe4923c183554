import { HearsayError, type ProfileName, PROFILES } from 'hearsay'
import { errorMessage, nearest } from 'hearsay-common'
import { splitCommand } from 'hearsay-common/node'
import { CHOICES, DEFAULTS } from 'hearsay/admin'
import type { AgentStoreOptions } from '../agent-stores.ts'
import { parseDuration } from '../duration.ts'
import { checkHandler, HANDLER_DEFAULTS, type HandlerOptions, parseHandler } from '../handlers/handler-options.ts'
import { KUBERNETES_DEFAULTS } from '../kubernetes/options.ts'
import { LOG_FORMATS, type LogOptions } from '../log/agent-log.ts'
import { LOG_LEVELS } from '../log/log-level.ts'
import { COMPATIBLE_METRICS, type CompatibleMetrics } from '../metrics/agent-metrics.ts'
import type { AgentOptions } from '../options.ts'
import { readDefinitions } from '../services/read-settings.ts'
import type { StrongStoreOptions } from '../strong/options.ts'
import { ConfigError } from './config-error.ts'
import { oneOf, listOf, settingValue } from './load-config.ts'
import { readAcl } from './read-acl.ts'
import { readDns } from './read-dns.ts'
import { readConfiguredFile } from './read-file.ts'
import { readStrict } from './read-strict.ts'
import {
  parseSwitch,
  type Section,
  type Sections,
  type SettingEntry,
  type SettingsMap,
  type SourcedValue,
} from './values.ts'

const ETCD_SETTINGS = { prefix: '', user: '', passwordFile: '', ca: '', cert: '', key: '' }

/** Reads the settings `strongStore` and `etcd`. @throws {ConfigError} */
function readStrongStore(settings: SettingsMap): StrongStoreOptions | undefined {
  const store = settings.get('strongStore')
  const etcd = settings.get('etcd')
  const [, kind, target = ''] = /^(embedded|etcd):(.+)$/.exec((store?.value ?? '') as string) ?? []
  if (store !== undefined && kind === undefined)
    throw new ConfigError(store.origin, 'the strong store must be embedded:NODE or etcd:URL,URL')
  if (etcd !== undefined && kind !== 'etcd')
    throw new ConfigError(etcd.origin, 'etcd settings need --strong-store etcd:URL,URL')
  if (kind !== 'etcd') return kind === undefined ? undefined : { embedded: target }
  const { prefix, user, passwordFile, ...tls } = (coerceSettings(etcd, ETCD_SETTINGS) ?? {}) as Record<string, string>
  const options = { endpoints: target.split(','), prefix, user, tls: Object.keys(tls).length > 0 ? tls : undefined }
  try {
    return { etcd: { ...options, password: passwordFile && readConfiguredFile(passwordFile).replace(/\r?\n$/, '') } }
  } catch (error) {
    throw new ConfigError(etcd?.origin ?? '', `the password file cannot be read: ${errorMessage(error)}`)
  }
}

/**
 * Converts loaded settings to options for `createAgent()`.
 *
 * @throws {ConfigError} With the location of the invalid value.
 * @example
 * const { settings } = await loadConfig({ flags: {}, environment: process.env, file: 'hearsay.yaml' })
 * const agent = await createAgent(agentOptions(settings))
 */
export function agentOptions(settings: SettingsMap): AgentOptions {
  const [keys, wanKeys] = [readKeys(settings, 'key'), readKeys(settings, 'wanKey')]
  const failover = settingValue<readonly string[]>(settings, 'dnsFailover')
  const options: Record<string, unknown> = {
    name: settingValue(settings, 'name'),
    bind: settingValue(settings, 'bind'),
    advertise: settingValue(settings, 'advertise'),
    join: settingValue(settings, 'join'),
    tags: settingValue(settings, 'tags'),
    key: keys.length > 0 ? keys : undefined,
    keyring: settingValue(settings, 'keyring'),
    strict: readStrict(settings),
    label: settingValue(settings, 'label'),
    datacenter: settingValue(settings, 'datacenter'),
    restartGraceMs: readNumber(settings, 'restartGraceMs'),
    wan: nonEmpty({
      bind: settingValue(settings, 'wanBind'),
      advertise: settingValue(settings, 'wanAdvertise'),
      join: settingValue(settings, 'wanJoin'),
      key: wanKeys.length > 0 ? wanKeys : undefined,
    }),
    federation: nonEmpty({
      expireAfterMs: readNumber(settings, 'federationExpireAfterMs'),
      dnsFailover: failover?.length === 1 && /^\d+$/.test(String(failover[0])) ? Number(failover[0]) : failover,
    }),
    region: settingValue(settings, 'region'),
    zone: settingValue(settings, 'zone'),
    profile: oneOf(settings, 'profile', Object.keys(PROFILES) as ProfileName[]),
    dialect: oneOf(settings, 'dialect', CHOICES.dialect),
    transport: oneOf(settings, 'transport', CHOICES.transport),
    tls: coerceSettings(settings.get('tls'), { cert: '', key: '', ca: '' }),
    swim: coerceSettings(settings.get('swim'), PROFILES.lan),
    serf: coerceSettings(settings.get('serf'), DEFAULTS.serf),
    accrual: readAccrual(settings),
    broadcasts: settingValue(settings, 'broadcasts'),
    partition: coerceSettings(settings.get('partition'), { expected: 1, ...DEFAULTS.partition }),
    storm:
      settingValue(settings, 'stormControl') === false ? false : coerceSettings(settings.get('storm'), DEFAULTS.storm),
    reputation: readReputation(settings),
    maxDatagramBytes: readNumber(settings, 'maxDatagramBytes'),
    admission: settingValue(settings, 'admission'),
    compress: settingValue(settings, 'compress'),
    insecureGossip: settingValue(settings, 'insecureGossip'),
    insecureHttp: settingValue(settings, 'insecureHttp'),
    insecureRpc: settingValue(settings, 'insecureRpc'),
    snapshot: parseOff(settingValue<string>(settings, 'snapshot')),
    rejoin: settingValue(settings, 'rejoin'),
    leaveTimeoutMs: readNumber(settings, 'leaveTimeoutMs'),
    http: parseOff(settingValue<string>(settings, 'http')),
    https: settingValue(settings, 'https'),
    httpsTls: coerceSettings(settings.get('httpsTls'), { cert: '', key: '', clientCa: '' }),
    ui: settingValue(settings, 'ui'),
    token: readSecret(settings, 'tokenFile'),
    tokenDir: settingValue(settings, 'tokenDir'),
    acl: readAcl(settings),
    rpc: parseOff(settingValue<string>(settings, 'rpc')),
    rpcAuthKey: readSecret(settings, 'rpcAuthFile'),
    monitor: settingValue(settings, 'monitor'),
    dns: [...settings.keys()].some((key) => key.startsWith('dns')) ? readDns(settings) : undefined,
    metricsCompat: listOf<CompatibleMetrics>(settings, 'metricsCompat', COMPATIBLE_METRICS),
    dataDir: settingValue(settings, 'dataDir'),
    stores: readStores(settings.get('stores')),
    strongStore: readStrongStore(settings),
    kubernetes: coerceSettings(settings.get('kubernetes'), KUBERNETES_DEFAULTS),
    handlers: readHandlers(settings.get('handlers')),
    ...readDefinitions(settings),
    scriptChecks: oneOf(settings, 'scriptChecks', ['off', 'local', 'all']),
    checkUpdateIntervalMs: readNumber(settings, 'checkUpdateIntervalMs'),
    nodeMeta: settingValue(settings, 'nodeMeta'),
  }
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined))
}

/** Reads the accrual settings. A key such as `adaptive.max` enables the adaptive threshold with that override. */
function readAccrual(settings: SettingsMap): object | undefined {
  const prefix = 'adaptive.'
  const overrides = ['targetIntervalMs', 'min', 'max', 'step'].map((key) => [prefix + key, 1] as const)
  const flat = coerceSettings(settings.get('accrual'), { ...DEFAULTS.accrual, ...Object.fromEntries(overrides) })
  if (flat === undefined) return undefined
  const accrual: Record<string, unknown> = {}
  const adaptive: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(flat)) {
    if (key.startsWith(prefix)) adaptive[key.slice(prefix.length)] = value
    else accrual[key] = value
  }
  return accrual['adaptive'] === false || Object.keys(adaptive).length === 0 ? accrual : { ...accrual, adaptive }
}

function readReputation(settings: SettingsMap): object | false | undefined {
  const values = coerceSettings(settings.get('reputation'), { enabled: true, ...DEFAULTS.reputation })
  const { enabled, ...options } = values ?? {}
  return values && enabled !== false && options
}

/** Maps "off" to false. */
function parseOff(text: string | undefined): string | false | undefined {
  return text === 'off' ? false : text
}

/**
 * Converts loaded settings to options for `openLog()`.
 *
 * @throws {ConfigError} If `logLevel` or `logFormat` is invalid.
 * @example
 * const { settings } = await loadConfig({ flags: {}, environment: process.env })
 * const logger = openLog(logOptions(settings))
 */
export function logOptions(settings: SettingsMap): LogOptions {
  return {
    level: oneOf(settings, 'logLevel', LOG_LEVELS) ?? 'info',
    format: oneOf(settings, 'logFormat', LOG_FORMATS) ?? 'text',
  }
}

function readNumber(settings: SettingsMap, key: string): unknown {
  const setting = settings.get(key)
  return coerceSettings(setting && { ...setting, value: { [key]: setting.value as string } }, { [key]: 0 })?.[key]
}

function nonEmpty(fields: object): object | undefined {
  return Object.values(fields).some((value) => value !== undefined) ? fields : undefined
}

function readKeys(settings: SettingsMap, setting: 'key' | 'wanKey'): readonly string[] {
  const file = settings.get(`${setting}File`)
  const configured = settings.get(setting)
  if (file === undefined) return (configured?.value ?? []) as readonly string[]
  if (configured !== undefined)
    throw new ConfigError(file.origin, `keys are also set by ${configured.origin}: use only one of the two`)
  return parseKeyFile(file.value as string, file.origin)
}

/** Reads the file that a setting names. A secret on the command line would be visible in the process list. */
function readSecret(settings: SettingsMap, setting: string): string | undefined {
  const file = settings.get(setting)
  if (file === undefined) return undefined
  const key = readText(file.value as string, file.origin)
  if (key === '') throw new ConfigError(file.origin, `${file.value as string} contains no key`)
  return key
}

function readText(path: string, origin: string): string {
  try {
    return readConfiguredFile(path).trim()
  } catch (error) {
    throw new ConfigError(origin, `the key file cannot be read: ${error instanceof Error ? error.message : ''}`)
  }
}

function parseKeyFile(path: string, origin: string): readonly string[] {
  const text = readText(path, origin)
  const keys = text.startsWith('[') ? parseJsonKeys(text, origin) : text.split(/\s+/).filter((line) => line !== '')
  if (keys.length === 0) throw new ConfigError(origin, `${path} contains no key`)
  return keys
}

/** Parses Serf's keyring file format. */
function parseJsonKeys(text: string, origin: string): readonly string[] {
  try {
    const parsed: unknown = JSON.parse(text)
    if (Array.isArray(parsed) && parsed.every((key) => typeof key === 'string')) return parsed
  } catch {
    // Reported below, without the parser's message, which could quote a key.
  }
  throw new ConfigError(origin, 'the key file is not a JSON array of base64 strings')
}

/** Parses the `stores` setting. @throws {ConfigError} */
function readStores(setting: SourcedValue | undefined): Record<string, AgentStoreOptions> | undefined {
  if (setting === undefined) return undefined
  const sections = Object.entries(setting.value as Sections)
  return Object.fromEntries(sections.map(([name, section]) => [name, readStore(section, `${setting.origin}: ${name}`)]))
}

/** Conflict policies are validated later, when the store is opened. */
function readStore({ conflicts, ...others }: Section, origin: string): AgentStoreOptions {
  if (typeof conflicts === 'string')
    throw new ConfigError(origin, 'conflicts must be a map of key prefixes to last-writer or all')
  const texts = Object.entries(others).map(([key, value]): [string, string] => {
    if (typeof value === 'string') return [key, value]
    throw new ConfigError(origin, `${key} must be a string or a number`)
  })
  const settings = coerceSettings({ value: Object.fromEntries(texts), origin }, { policy: 'serve', ...DEFAULTS.store })
  return { ...settings, ...(conflicts === undefined ? {} : { conflicts }) } as AgentStoreOptions
}

/** Parses and validates the `handlers` setting. @throws {ConfigError} */
function readHandlers(setting: SourcedValue | undefined): HandlerOptions[] | undefined {
  if (setting === undefined) return undefined
  return (setting.value as readonly SettingEntry[]).map((entry) => {
    try {
      const options = typeof entry === 'string' ? parseHandler(entry) : readEntry(entry, setting.origin)
      checkHandler(options)
      return options
    } catch (error) {
      throw error instanceof HearsayError ? new ConfigError(setting.origin, error.message) : error
    }
  })
}

function readEntry({ run = '', ...others }: Exclude<SettingEntry, string>, origin: string): HandlerOptions {
  const value = Object.fromEntries(Object.entries(others).map(([key, texts]) => [key, String(texts)])) // on: [a, b]
  const settings = coerceSettings({ value, origin }, { run: '', ...HANDLER_DEFAULTS })
  return { ...settings, run: typeof run === 'string' ? splitCommand(run) : run }
}

/**
 * Converts each string in a map setting to the type of its default: number, boolean or string. A key that ends in
 * `Ms` also accepts a duration such as `2s`.
 */
function coerceSettings(
  setting: SourcedValue | undefined,
  defaults: object,
): Record<string, number | boolean | string> | undefined {
  if (setting === undefined) return undefined
  const known = new Map<string, unknown>(Object.entries(defaults))
  const read = ([key, text]: [string, string]): [string, number | boolean | string] => {
    const example = known.get(key)
    if (example === undefined) {
      throw new ConfigError(
        setting.origin,
        `unknown setting "${key}"; did you mean "${nearest(key, [...known.keys()])}"?`,
      )
    }
    if (typeof example === 'string') return [key, text]
    if (typeof example === 'boolean') return [key, parseSwitch(text, `${setting.origin}: ${key}`)]
    if (key.endsWith('Ms')) return [key, readDuration(key, text, setting.origin)]
    if (typeof example === 'number' && text.trim() !== '' && Number.isFinite(Number(text))) return [key, Number(text)]
    throw new ConfigError(setting.origin, `${key} is "${text}", but must be a number`)
  }
  return Object.fromEntries(Object.entries(setting.value as Readonly<Record<string, string>>).map(read))
}

function readDuration(key: string, text: string, origin: string): number {
  const ms = parseDuration(text, 'ms')
  if (ms !== undefined) return Number(ms.toPrecision(15)) // 1.1s is 1100, not 1100.0000000000002
  throw new ConfigError(origin, `${key} is "${text}", but must be a number of milliseconds or a duration, such as 2s`)
}
