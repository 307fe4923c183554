import { badOption, checkOptionTypes } from 'hearsay-common'
import type { KeySelection } from './backup-api.ts'

/** Returns the exact keys of a selection, sorted and distinct, or else its prefix. @throws {HearsayError} `ERR_BAD_OPTION` */
export function parseSelection(selection: string | KeySelection): string | readonly string[] {
  if (typeof selection === 'string') return selection
  checkOptionTypes(selection, { prefix: ['string'], keys: ['array'] })
  const { prefix, keys } = selection
  if (keys === undefined) return prefix ?? ''
  if (prefix !== undefined) throw badOption('pass either "prefix" or "keys", not both')
  const distinct = [...new Set(keys)]
  if (distinct.some((key) => typeof key !== 'string')) throw badOption('option "keys" must be an array of strings')
  return distinct.sort()
}
