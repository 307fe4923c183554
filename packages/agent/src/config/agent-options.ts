import { HearsayError, PROFILES } from 'hearsay'
import { errorMessage, splitList, withSecretOptions } from 'hearsay-common'
import { splitCommand } from 'hearsay-common/node'
import {
  coerceSettings,
  ConfigError,
  listOf,
  oneOf,
  parseOff,
  passwordReader,
  readKeys,
  readNodeSettings,
  readNumber,
  readSecret,
  type Section,
  type Sections,
  type SettingEntry,
  type SettingsMap,
  settingValue,
  type SourcedValue,
} from 'hearsay-common/settings'
import { CHOICES, DEFAULTS } from 'hearsay/unstable/admin'
import type { AgentStoreOptions } from '../agent-stores.ts'
import { checkHandler, HANDLER_DEFAULTS, type HandlerOptions, parseHandler } from '../handlers/handler-options.ts'
import { KUBERNETES_DEFAULTS } from '../kubernetes/options.ts'
import { LOG_FORMATS, type LogOptions } from '../log/agent-log.ts'
import { LOG_LEVELS } from '../log/log-level.ts'
import { COMPATIBLE_METRICS, type CompatibleMetrics } from '../metrics/agent-metrics.ts'
import type { AgentOptions } from '../options.ts'
import { readDefinitions } from '../services/read-settings.ts'
import type { StrongStoreOptions } from '../strong/options.ts'
import { readAcl } from './read-acl.ts'
import { readDns } from './read-dns.ts'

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
  const options = { endpoints: splitList(target), prefix, user, tls: Object.keys(tls).length > 0 ? tls : undefined }
  try {
    return { etcd: { ...options, password: passwordFile && passwordReader(passwordFile) } }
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
  const wanKeys = readKeys(settings, 'wanKey')
  const failover = settingValue<readonly string[]>(settings, 'dnsFailover')
  const options: Record<string, unknown> = {
    ...readNodeSettings(settings, { ...DEFAULTS, ...CHOICES, profiles: PROFILES }),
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
    insecureGossip: settingValue(settings, 'insecureGossip'),
    insecureHttp: settingValue(settings, 'insecureHttp'),
    insecureRpc: settingValue(settings, 'insecureRpc'),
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
    dns: [...settings.keys()].some((key) => key.startsWith('dns') || key === 'recursors')
      ? readDns(settings)
      : undefined,
    metricsCompat: listOf<CompatibleMetrics>(settings, 'metricsCompat', COMPATIBLE_METRICS),
    dataDir: settingValue(settings, 'dataDir'),
    stores: readStores(settings.get('stores')),
    strongStore: readStrongStore(settings),
    kvIgnoreConsistent: settingValue(settings, 'kvIgnoreConsistent'),
    kubernetes: coerceSettings(settings.get('kubernetes'), KUBERNETES_DEFAULTS),
    handlers: readHandlers(settings.get('handlers')),
    ...readDefinitions(settings),
    scriptChecks: oneOf(settings, 'scriptChecks', ['off', 'local', 'all']),
    checkTls: coerceSettings(settings.get('checkTls'), { cert: '', key: '' }),
    checkUpdateIntervalMs: readNumber(settings, 'checkUpdateIntervalMs'),
    nodeMeta: settingValue(settings, 'nodeMeta'),
  }
  if (options['wan'] !== undefined) withSecretOptions(options['wan'] as object, 'key')
  for (const token of Object.values((options['acl'] as AgentOptions['acl'])?.tokens ?? {}))
    withSecretOptions(token, 'secret')
  const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined))
  return withSecretOptions(given, 'key', 'token', 'rpcAuthKey', 'witness')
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

function nonEmpty(fields: object): object | undefined {
  return Object.values(fields).some((value) => value !== undefined) ? fields : undefined
}

/** Parses the `stores` setting. @throws {ConfigError} */
function readStores(setting: SourcedValue | undefined): Record<string, AgentStoreOptions> | undefined {
  if (setting === undefined) return undefined
  const sections = Object.entries(setting.value as Sections)
  return Object.fromEntries(sections.map(([name, section]) => [name, readStore(section, `${setting.origin}: ${name}`)]))
}

/** Parses one store's settings. Its conflict policies are not validated until the store is opened. */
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
