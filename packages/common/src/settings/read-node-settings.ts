import { errorMessage } from '../errors.ts'
import type { FileKind } from '../node/text-file.ts'
import { parseSecret, splitList, withoutComments } from '../parse.ts'
import { looksLikeKey, withSecretOptions } from '../secrets.ts'
import { readConfiguredFile } from './read-file.ts'
import { coerceSettings, ConfigError, oneOf, parseOff, readNumber, type SettingsMap, settingValue } from './values.ts'

/** The allowed values and the defaults of the node's options, for parsing settings. */
export type KnownValues = Readonly<Record<'accrual' | 'partition' | 'reputation' | 'serf' | 'storm', object>> &
  Readonly<Record<'dialect' | 'transport', readonly string[]>> & { readonly profiles: { readonly lan: object } }

/**
 * Converts the node's settings to options for `createNode()`. The order of the returned keys matters, because
 * `optionsFromEnv()` validates them one by one. Each option must come after the options that it depends on.
 * @throws {ConfigError}
 */
export function readNodeSettings(settings: SettingsMap, known: KnownValues): Record<string, unknown> {
  const keys = readKeys(settings, 'key')
  const tls = settings.get('tls')
  for (const value of Object.values(tls?.value ?? {})) pathOf({ value, origin: tls?.origin ?? '' })
  return {
    name: settingValue(settings, 'name'),
    bind: settingValue(settings, 'bind'),
    advertise: settingValue(settings, 'advertise'),
    join: readSeeds(settings),
    tags: settingValue(settings, 'tags'),
    key: keys.length > 0 ? keys : undefined,
    keyring: pathOf(settings.get('keyring')),
    strict: readStrict(settings),
    witness: readWitness(settings),
    label: settingValue(settings, 'label'),
    region: settingValue(settings, 'region'),
    zone: settingValue(settings, 'zone'),
    profile: oneOf(settings, 'profile', Object.keys(known.profiles)),
    dialect: oneOf(settings, 'dialect', known.dialect),
    tls: coerceSettings(settings.get('tls'), { cert: '', key: '', ca: '' }),
    transport: oneOf(settings, 'transport', known.transport),
    swim: coerceSettings(settings.get('swim'), known.profiles.lan),
    pauseToleranceMs: readNumber(settings, 'pauseToleranceMs'), // its lower limit depends on `swim`
    serf: coerceSettings(settings.get('serf'), known.serf),
    accrual: readAccrual(settings, known.accrual),
    broadcasts: settingValue(settings, 'broadcasts'),
    partition: coerceSettings(settings.get('partition'), { expected: 1, ...known.partition }),
    storm:
      settingValue(settings, 'stormControl') === false ? false : coerceSettings(settings.get('storm'), known.storm),
    reputation: readReputation(settings, known.reputation),
    maxDatagramBytes: readNumber(settings, 'maxDatagramBytes'),
    admission: settingValue(settings, 'admission'),
    compress: settingValue(settings, 'compress'),
    snapshot: parseOff(settingValue<string>(settings, 'snapshot')),
    rejoin: settingValue(settings, 'rejoin'),
  }
}

/** A space separates seeds, so the port of `10.0.0.1 7946` would be taken for a host. */
function readSeeds(settings: SettingsMap): readonly string[] | undefined {
  const seeds = settingValue<readonly string[]>(settings, 'join')
  const port = seeds?.find((seed) => /^\d+$/.test(seed))
  if (port === undefined) return seeds
  throw new ConfigError(settings.get('join')?.origin ?? 'join', `"${port}" is not a host: write a seed as HOST:PORT`)
}

/** Reads the setting `witness`, or the file named by `witnessFile`. */
function readWitness(settings: SettingsMap): string | undefined {
  const given = settings.get('witness')
  const path = settings.get('witnessFile')
  if (given !== undefined && path !== undefined)
    throw new ConfigError(path.origin, `the witness is also set by ${given.origin}: use only one of the two`)
  if (path !== undefined && (path.value as string).includes('://'))
    throw new ConfigError(path.origin, 'this must be the path of a file, not the URL itself')
  const file = readFile(settings, 'witnessFile', 'secret')
  const witness = parseOff(file === undefined ? (given?.value as string | undefined) : parseSecret(file.text))
  return witness === false ? undefined : witness
}

/** Reads the settings of the accrual failure detector. */
function readAccrual(settings: SettingsMap, defaults: object): object | undefined {
  const prefix = 'adaptive.'
  const overrides = ['targetIntervalMs', 'min', 'max', 'step'].map((key) => [prefix + key, 1] as const)
  const flat = coerceSettings(settings.get('accrual'), { ...defaults, ...Object.fromEntries(overrides) })
  if (flat === undefined) return undefined
  const accrual: Record<string, unknown> = {}
  const adaptive: Record<string, unknown> = {}
  for (const [key, value] of Object.entries(flat)) {
    if (key.startsWith(prefix)) adaptive[key.slice(prefix.length)] = value
    else accrual[key] = value
  }
  return accrual['adaptive'] === false || Object.keys(adaptive).length === 0 ? accrual : { ...accrual, adaptive }
}

function readReputation(settings: SettingsMap, defaults: object): object | false | undefined {
  const values = coerceSettings(settings.get('reputation'), { enabled: true, ...defaults })
  const { enabled, ...options } = values ?? {}
  return values && enabled !== false && options
}

/** Reads encryption keys from `setting`, or from the file named by `keyFile` or `wanKeyFile`. @throws {ConfigError} */
export function readKeys(settings: SettingsMap, setting: 'key' | 'wanKey'): readonly string[] {
  const file = settings.get(`${setting}File`)
  const configured = settings.get(setting)
  if (file === undefined) return (configured?.value ?? []) as readonly string[]
  if (configured !== undefined)
    throw new ConfigError(file.origin, `keys are also set by ${configured.origin}: use only one of the two`)
  return parseKeyFile(pathOf(file) as string, file.origin)
}

/**
 * Reads a secret from the file given by `setting`. Secrets come from files because the command line is visible in the
 * process list.
 */
export function readSecret(settings: SettingsMap, setting: string): string | undefined {
  const file = settings.get(setting)
  if (file === undefined) return undefined
  const key = parseSecret(readText(pathOf(file) as string, file.origin))
  if (key === '') throw new ConfigError(file.origin, `${file.value as string} contains no key`)
  return key
}

/**
 * Returns the file path that a setting holds. Rejects a value that looks like a secret key, because a "file not found"
 * error would reveal the key.
 */
function pathOf(setting: { readonly value: unknown; readonly origin: string } | undefined): string | undefined {
  if (setting === undefined || !looksLikeKey(String(setting.value))) return setting?.value as string | undefined
  throw new ConfigError(setting.origin, 'this must be the path of a file, not the key itself')
}

function readText(path: string, origin: string): string {
  try {
    return readConfiguredFile(path, 'secret')
  } catch (error) {
    throw new ConfigError(origin, `the key file cannot be read: ${error instanceof Error ? error.message : ''}`)
  }
}

function parseKeyFile(path: string, origin: string): readonly string[] {
  const text = readText(path, origin)
  const content = withoutComments(text)
  const keys = content.startsWith('[') ? parseJsonKeys(content, origin) : parseKeyLines(text, origin)
  if (keys.length === 0) throw new ConfigError(origin, `${path} contains no key`)
  return keys
}

function parseKeyLines(text: string, origin: string): readonly string[] {
  return text.split(/\r\n?|\n/).flatMap((line, index) => {
    const keys = splitList(withoutComments(line))
    if (keys.every((key) => /^[A-Za-z\d+/]{3,}={0,2}$/.test(key))) return keys
    throw new ConfigError(origin, `line ${index + 1} of the key file is neither a key in base64 nor a # comment`)
  })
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

/** Reads the settings for strict mode, and loads the files named in them. @throws {ConfigError} */
function readStrict(settings: SettingsMap): object | undefined {
  const [, given] = [...settings].find(([key]) => key.startsWith('strict')) ?? []
  if (given === undefined) return undefined
  const privateKey = readIdentity(settings, 'strictKeyFile')
  if (privateKey === undefined)
    throw new ConfigError(given.origin, 'strict mode needs this member’s private key: set strictKeyFile')
  const allow = readFile(settings, 'strictAllowFile', 'identities')
  const strict = {
    privateKey,
    certificate: readIdentity(settings, 'strictCertificateFile'),
    operators: settingValue(settings, 'strictOperators'),
    allow: allow && parseAllowList(allow.text, allow.origin),
    revocations: settingValue(settings, 'strictRevocations'),
  }
  return withSecretOptions(strict, 'privateKey')
}

function readIdentity(settings: SettingsMap, key: string): string | undefined {
  const file = readFile(settings, key, 'secret')
  return file && withoutComments(file.text)
}

/**
 * Reads the file whose path is given in a setting. Error messages never reveal secrets, even if the user passed a
 * private key instead of a path.
 */
function readFile(settings: SettingsMap, key: string, kind: FileKind): { text: string; origin: string } | undefined {
  const { value, origin = '' } = settings.get(key) ?? {}
  if (typeof value !== 'string') return undefined
  pathOf({ value, origin })
  try {
    return { text: readConfiguredFile(value, kind), origin }
  } catch (error) {
    throw new ConfigError(origin, `the file cannot be read: ${errorMessage(error)}`)
  }
}

function parseAllowList(text: string, origin: string): Record<string, string> {
  const keys = new Map<string, string>()
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    if (/^\s*(?:#|$)/.test(line)) continue
    const [, name = '', key] = /^(.*?\S)\s+(hs-pub-\S+)(?:\s+#.*)?$/.exec(line.trim()) ?? []
    if (key === undefined) throw new ConfigError(origin, `line ${index + 1} must be a name and a public key`)
    if (keys.has(name)) throw new ConfigError(origin, `line ${index + 1} repeats the name "${name}"`)
    keys.set(name, key)
  }
  return Object.fromEntries(keys)
}
