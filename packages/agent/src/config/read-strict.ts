import type { StrictOptions } from 'hearsay'
import { errorMessage } from 'hearsay-common'
import { ConfigError } from './config-error.ts'
import { settingValue } from './load-config.ts'
import { readConfiguredFile } from './read-file.ts'
import type { SettingsMap } from './values.ts'

/** Reads the settings of strict mode, and the files that they name. @throws {ConfigError} */
export function readStrict(settings: SettingsMap): StrictOptions | undefined {
  const [, given] = [...settings].find(([key]) => key.startsWith('strict')) ?? []
  if (given === undefined) return undefined
  const privateKey = readFile(settings, 'strictKeyFile')?.text
  if (privateKey === undefined)
    throw new ConfigError(given.origin, 'strict mode needs this member’s private key: set strictKeyFile')
  const allow = readFile(settings, 'strictAllowFile')
  return {
    privateKey,
    certificate: readFile(settings, 'strictCertificateFile')?.text,
    operators: settingValue(settings, 'strictOperators'),
    allow: allow && parseAllowList(allow.text, allow.origin),
    revocations: settingValue(settings, 'strictRevocations'),
  }
}

/** Errors quote neither the contents of the file nor a value that is a private key instead of a path. */
function readFile(settings: SettingsMap, key: string): { text: string; origin: string } | undefined {
  const { value, origin = '' } = settings.get(key) ?? {}
  if (typeof value !== 'string') return undefined
  if (value.includes('hs-sec-')) throw new ConfigError(origin, `${key} must be the path of a file, not a private key`)
  try {
    return { text: readConfiguredFile(value), origin }
  } catch (error) {
    throw new ConfigError(origin, `the file cannot be read: ${errorMessage(error)}`)
  }
}

function parseAllowList(text: string, origin: string): Record<string, string> {
  const keys = new Map<string, string>()
  for (const [index, line] of text.split('\n').entries()) {
    if (/^\s*(?:#|$)/.test(line)) continue
    const [, name = '', key] = /^(.*\S)\s+(hs-pub-\S+)$/.exec(line.trim()) ?? []
    if (key === undefined) throw new ConfigError(origin, `line ${index + 1} must be a name and a public key`)
    if (keys.has(name)) throw new ConfigError(origin, `line ${index + 1} repeats the name "${name}"`)
    keys.set(name, key)
  }
  return Object.fromEntries(keys)
}
