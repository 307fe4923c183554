import { OptionError } from '../../../base/option-error.ts'

/** Returns `amount`. @throws {OptionError} Unless it is an integer from 1 to 2^53 - 1. */
export function validateAmount(owner: string, amount: number): number {
  if (Number.isSafeInteger(amount) && amount > 0) return amount
  throw new OptionError(owner, 'amount', amount, 'an integer from 1 to 2^53 - 1')
}
