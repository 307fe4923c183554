import { readFileSync } from 'node:fs'
import { ACCRUAL_DEFAULTS } from '../../../hearsay/src/protocols/detection/phi/evidence/options.ts'
import { PARTITION_DEFAULTS } from '../../../hearsay/src/protocols/guard/index.ts'
import { SERF_DEFAULTS } from '../../../hearsay/src/protocols/membership/serf/options.ts'
import { PROFILES, type ProfileName } from '../../../hearsay/src/protocols/membership/swim/options.ts'
import type { NodeOptions } from '../../../hearsay/src/node/api.ts'
import { DIALECTS, TRANSPORTS } from '../../../hearsay/src/node/node-options.ts'
import { LOG_FORMATS, type LogOptions } from '../log/agent-log.ts'
import { LOG_LEVELS } from '../log/log-level.ts'
import { COMPATIBLE_METRICS, type CompatibleMetrics } from '../metrics/agent-metrics.ts'
import type { AgentOptions } from '../options.ts'
import { ConfigError } from './config-error.ts'
import { oneOf, severalOf, valueOf } from './load-config.ts'
import { readHandlers } from './read-handlers.ts'
import { readLike } from './read-like.ts'
import { readStores } from './read-stores.ts'
import type { Layer } from './values.ts'

/** Settings as an agent takes them. @throws ConfigError naming where the wrong value stands */
export function agentOptions(settings: Layer): AgentOptions {
  const keys = readKeys(settings)
  const node: Record<string, unknown> = {
    name: valueOf(settings, 'name'),
    bind: valueOf(settings, 'bind'),
    advertise: valueOf(settings, 'advertise'),
    join: valueOf(settings, 'join'),
    tags: valueOf(settings, 'tags'),
    key: keys.length > 0 ? keys : undefined,
    keyring: valueOf(settings, 'keyring'),
    label: valueOf(settings, 'label'),
    profile: oneOf(settings, 'profile', Object.keys(PROFILES) as ProfileName[]),
    dialect: oneOf(settings, 'dialect', DIALECTS),
    transport: oneOf(settings, 'transport', TRANSPORTS),
    tls: readLike(settings.get('tls'), { cert: '', key: '', ca: '' }),
    swim: readLike(settings.get('swim'), PROFILES.lan),
    serf: readLike(settings.get('serf'), SERF_DEFAULTS),
    accrual: readLike(settings.get('accrual'), ACCRUAL_DEFAULTS),
    broadcasts: valueOf(settings, 'broadcasts'),
    partition: readLike(settings.get('partition'), { expected: 1, ...PARTITION_DEFAULTS }),
    compress: valueOf(settings, 'compress'),
    insecure: valueOf(settings, 'insecure'),
    snapshot: offOr(valueOf<string>(settings, 'snapshot')),
    rejoin: valueOf(settings, 'rejoin'),
  }
  const given = Object.fromEntries(Object.entries(node).filter(([, value]) => value !== undefined)) as NodeOptions
  const http = offOr(valueOf<string>(settings, 'http'))
  const rpc = offOr(valueOf<string>(settings, 'rpc'))
  const rpcAuthKey = readAuthKey(settings)
  const dataDir = valueOf<string>(settings, 'dataDir')
  const stores = readStores(settings.get('stores'))
  const monitor = valueOf<string>(settings, 'monitor')
  const metricsCompat = severalOf<CompatibleMetrics>(settings, 'metricsCompat', COMPATIBLE_METRICS)
  const handlers = readHandlers(settings.get('handlers'))
  return {
    ...given,
    ...(http === undefined ? {} : { http }),
    ...(rpc === undefined ? {} : { rpc }),
    ...(rpcAuthKey === undefined ? {} : { rpcAuthKey }),
    ...(monitor === undefined ? {} : { monitor }),
    ...(metricsCompat === undefined ? {} : { metricsCompat }),
    ...(dataDir === undefined ? {} : { dataDir }),
    ...(stores === undefined ? {} : { stores }),
    ...(handlers === undefined ? {} : { handlers }),
  }
}

/** What can be turned off is given a place otherwise. */
function offOr(text: string | undefined): string | false | undefined {
  return text === 'off' ? false : text
}

/** How the agent logs. @throws ConfigError */
export function logOptions(settings: Layer): LogOptions {
  return {
    level: oneOf(settings, 'logLevel', LOG_LEVELS) ?? 'info',
    format: oneOf(settings, 'logFormat', LOG_FORMATS) ?? 'text',
  }
}

function readKeys(settings: Layer): readonly string[] {
  const file = settings.get('keyFile')
  const given = settings.get('key')
  if (file === undefined) return (given?.value ?? []) as readonly string[]
  if (given !== undefined) throw new ConfigError(file.where, `keys are also given by ${given.where}: use one of them`)
  return parseKeyFile(file.value as string, file.where)
}

/** A file with one word: a key on the command line could be read in the process list. */
function readAuthKey(settings: Layer): string | undefined {
  const file = settings.get('rpcAuthFile')
  if (file === undefined) return undefined
  const key = readText(file.value as string, file.where)
  if (key === '') throw new ConfigError(file.where, `${file.value as string} holds no key`)
  return key
}

function readText(path: string, where: string): string {
  try {
    return readFileSync(path, 'utf8').trim()
  } catch (error) {
    throw new ConfigError(where, `the key file cannot be read: ${error instanceof Error ? error.message : ''}`)
  }
}

function parseKeyFile(path: string, where: string): readonly string[] {
  const text = readText(path, where)
  const keys = text.startsWith('[') ? parseJsonKeys(text, where) : text.split(/\s+/).filter((line) => line !== '')
  if (keys.length === 0) throw new ConfigError(where, `${path} holds no key`)
  return keys
}

/** Serf's keyring file. */
function parseJsonKeys(text: string, where: string): readonly string[] {
  try {
    const parsed: unknown = JSON.parse(text)
    if (Array.isArray(parsed) && parsed.every((key) => typeof key === 'string')) return parsed
  } catch {
    // told below: the text may hold keys, so the parser's message, which quotes it, is not shown
  }
  throw new ConfigError(where, 'the key file is not a JSON list of base64 texts')
}
