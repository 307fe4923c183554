import { OptionError } from '../../../base/option-error.ts'
import { checkString } from '../../../base/errors.ts'
import { decodeUtf8, encodeUtf8 } from '../../../base/utf8.ts'

/** Returns a string as peers will decode it: lone surrogates do not survive UTF-8 encoding. */
export function normalizeText(text: string): string {
  return decodeUtf8(encodeUtf8(checkString('a key or name', text)))
}

/** The prefix of names that CRDT types use internally. Replica ids must not start with it. */
export const RESERVED = '\0'

/** Returns the replica id. @throws {OptionError} If it is empty, reserved or not well-formed Unicode. */
export function validateReplicaId(owner: string, name: string): string {
  if (checkString('a replica id', name) !== '' && !name.startsWith(RESERVED) && normalizeText(name) === name)
    return name
  const expected = 'a non-empty, well-formed string that does not start with a NUL character'
  throw new OptionError(owner, 'replica', JSON.stringify(name), expected)
}
