import { badOption, checkOptions, STRINGS } from 'hearsay-common'
import type { KeySelection } from './api.ts'

/**
 * Returns the selection's `keys`, sorted and deduplicated. If it has no `keys`, returns its prefix. @throws
 * {HearsayError} `ERR_BAD_OPTION`
 */
export function parseSelection(selection: string | KeySelection): string | readonly string[] {
  if (typeof selection === 'string') return selection
  const { prefix, keys } = checkOptions(selection, { prefix: 'string', keys: STRINGS })
  if (keys === undefined) return prefix ?? ''
  if (prefix !== undefined) throw badOption('pass either "prefix" or "keys", not both')
  return [...new Set(keys)].sort()
}
