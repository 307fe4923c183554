import { parseBoolean, unquote } from 'hearsay-common'
import { CliError, EXIT } from './exit-codes.ts'

/** Reads a boolean from the environment. Returns undefined if the variable is unset or empty. @throws {CliError} */
export function booleanVariable(name: string): boolean | undefined {
  const text = unquote(process.env[name] ?? '')
  const value = parseBoolean(text)
  if (text === '' || value !== undefined) return value
  throw new CliError(EXIT.usage, `${name}: "${text}" must be true or false`)
}
