import { type ProfileName, PROFILES } from 'hearsay'
import { CHOICES, DEFAULTS } from 'hearsay/admin'
import { KUBERNETES_DEFAULTS } from '../kubernetes/options.ts'
import { LOG_FORMATS, type LogOptions } from '../log/agent-log.ts'
import { LOG_LEVELS } from '../log/log-level.ts'
import { COMPATIBLE_METRICS, type CompatibleMetrics } from '../metrics/agent-metrics.ts'
import type { AgentOptions } from '../options.ts'
import { readDefinitions } from '../services/read-settings.ts'
import { coerceSettings } from './coerce-settings.ts'
import { ConfigError } from './config-error.ts'
import { oneOf, listOf, settingValue } from './load-config.ts'
import { readAcl } from './read-acl.ts'
import { readDns } from './read-dns.ts'
import { readConfiguredFile } from './read-file.ts'
import { readHandlers } from './read-handlers.ts'
import { readStores } from './read-stores.ts'
import { readStrict } from './read-strict.ts'
import { readStrongStore } from './read-strong-store.ts'
import type { SettingsMap } from './values.ts'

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
