import type { KeysAnswer } from '../../index.ts'
import { visible } from '../../../../hearsay/src/base/visible-text.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import type { Output } from '../output/output.ts'

/** Shows what members have answered: a row a key, if that was the question. */
export function showKeys(output: Output, answer: KeysAnswer): void {
  if (output.mode === 'json') return output.json(answer)
  const { keys, primaryKeys, answered } = answer
  const rows = Object.entries(keys).map(([key, members]) => [key, String(members), String(primaryKeys[key] ?? 0)])
  output.rows(['KEY', `ON (OF ${answered})`, 'ENCRYPTS ON'], rows)
}

/** @throws CliError naming the members that have not answered, or not done it */
export function assertAll({ answered, expected, errors }: KeysAnswer): void {
  const faults = Object.entries(errors)
  if (faults.length === 0) return
  const who = faults.map(([name, fault]) => `${visible(name)}: ${visible(fault)}`).join('; ')
  throw new CliError(EXIT.partial, `${answered} of ${expected} members have answered; ${who}`)
}
