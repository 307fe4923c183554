import { escapeForTerminal } from 'hearsay-common'
import type { KeysResponse } from '../../index.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import type { Output } from '../output/output.ts'

/** Prints the keys in `response`, one row per key. */
export function printKeys(output: Output, response: KeysResponse): void {
  if (output.mode === 'json') return output.json(response)
  const { keys, primaryKeys, answered } = response
  const rows = Object.entries(keys).map(([key, members]) => [key, String(members), String(primaryKeys[key] ?? 0)])
  output.rows(['KEY', `ON (OF ${answered})`, 'ENCRYPTS ON'], rows)
}

/**
 * Checks that every member succeeded.
 * @throws {CliError} With the names of the members that failed or did not respond.
 */
export function assertAllSucceeded({ answered, expected, errors }: KeysResponse): void {
  const failures = Object.entries(errors)
  if (failures.length === 0) return
  const details = failures
    .map(([name, reason]) => `${escapeForTerminal(name)}: ${escapeForTerminal(reason)}`)
    .join('; ')
  throw new CliError(EXIT.partial, `${answered} of ${expected} members responded; ${details}`)
}
