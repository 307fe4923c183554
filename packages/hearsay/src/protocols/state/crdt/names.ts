import { OptionError } from '../../../base/option-error.ts'
import { decodeUtf8, encodeUtf8 } from '../../../base/utf8.ts'

/** A text as others will read it: halves of a character are bytes that fit in none. */
export function textAsRead(text: string): string {
  return decodeUtf8(encodeUtf8(text))
}

/** What is counted under a name that begins so is no replica's: types have such names for themselves. */
export const RESERVED = '\0'

/** The name of a replica itself. @throws OptionError if it is empty or reserved, or others would read another */
export function checkedReplica(owner: string, name: string): string {
  if (name !== '' && !name.startsWith(RESERVED) && textAsRead(name) === name) return name
  const expected = 'a text of whole characters, not empty, that does not begin with a zero byte'
  throw new OptionError(owner, 'replica', JSON.stringify(name), expected)
}
