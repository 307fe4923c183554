import { splitList } from '../parse.ts'
import { nearest } from '../nearest.ts'
import type { Setting } from './settings.ts'
import { parseValue, type SourcedValue } from './values.ts'

/** Environment variables, such as `process.env`. */
export type Environment = Readonly<Record<string, string | undefined>>

/**
 * Returns the name of a setting's environment variable.
 *
 * @example
 * SETTINGS.map(variableName) // ['HEARSAY_NAME', 'HEARSAY_BIND', …]
 */
export function variableName({ key }: Setting): string {
  return `HEARSAY_${key.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`
}

/** Parses the environment variables for the given settings. An empty variable counts as unset. @throws {ConfigError} */
export function readVariables(settings: readonly Setting[], environment: Environment): [string, SourcedValue][] {
  return settings.flatMap((setting): [string, SourcedValue][] => {
    const origin = variableName(setting)
    const text = environment[origin]
    if (text === undefined || text.trim() === '') return []
    return [[setting.key, { value: parseValue(setting, splitVariable(setting, text), origin), origin }]]
  })
}

function splitVariable({ kind }: Setting, text: string): readonly string[] {
  if (kind === 'entries' || kind === 'documents') return text.split('\n').filter((line) => line.trim() !== '') // entries may contain commas
  return kind === 'text' || kind === 'switch' ? [text] : splitList(text, ',')
}

/**
 * Returns warnings for unknown `HEARSAY_*` variables. An unknown variable is not an error, because Kubernetes injects
 * variables such as HEARSAY_SERVICE_HOST for a service named hearsay.
 */
export function unknownVariableWarnings(variables: readonly string[], environment: Environment): string[] {
  const withoutPrefix = (name: string): string => name.replace(/^HEARSAY_/, '')
  return Object.entries(environment)
    .filter(([name]) => name.startsWith('HEARSAY_') && !variables.includes(name))
    .filter(([name, value = '']) => value !== '' && !isForOtherProgram(name, value))
    .map(([name]) => {
      // The shared prefix would make any two short names look similar.
      const guess = JOIN_SYNONYM.test(name) ? 'JOIN' : nearest(withoutPrefix(name), variables.map(withoutPrefix))
      return `unknown environment variable ${name}${guess === undefined ? '' : `; did you mean HEARSAY_${guess}?`}`
    })
}

/** What the guides and other programs call the addresses to join. */
const JOIN_SYNONYM = /^HEARSAY_(?:SEED|PEER|MEMBERS|(?:RETRY|START)_JOIN$)/

function isForOtherProgram(name: string, value: string): boolean {
  if (/^HEARSAY_SEEDS?$/.test(name)) return /^\d+$/.test(value) // a random seed of the tests, or their number
  return OTHER_VARIABLES.includes(name) || /_(?:SERVICE|PORT)(?:_|$)/.test(name)
}

/** The environment variables used by the CLI client, the lab and the project's tests. */
const OTHER_VARIABLES = [
  'HEARSAY_DATA',
  'HEARSAY_HTTP_ADDR',
  'HEARSAY_HTTP_VERIFY',
  'HEARSAY_FENCING_TOKEN',
  'HEARSAY_LOCK_SESSION',
  'HEARSAY_SUITE',
  'HEARSAY_TARGETS',
  'HEARSAY_REPLAY',
  'HEARSAY_TRACE',
]
