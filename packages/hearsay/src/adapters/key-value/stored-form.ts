/** How a `KeySpace` lays out its entries in a map. An import must write exactly the same. */
import { encodeUtf8, hasLoneSurrogate } from 'hearsay-common'
import { fitKey, HASHED } from '../../features/sharded-map/index.ts'

/** A key that does not fit becomes its first characters, this mark and its hash, so that a scan by prefix finds it. */
export const LONG_KEY_MARK: string = ` ${HASHED}`

const MAX_KEY_BYTES = 1024
const HEAD = /^\P{Surrogate}{0,200}/u

/** Returns the map's key for a key of a `KeySpace`, which includes its prefix. */
export function spaceKey(key: string): string {
  const isShort = 3 * key.length <= MAX_KEY_BYTES
  const isPlain = !key.includes(LONG_KEY_MARK) && !hasLoneSurrogate(key)
  if (isPlain && (isShort || encodeUtf8(key).length <= MAX_KEY_BYTES)) return key
  return `${headOf(key)} ${fitKey(HASHED + key)}`
}

/** Returns what a `KeySpace` stores under the map's key `name`. If that is a hash, this includes the original `key`. */
export function spaceValue(name: string, key: string, value: unknown): unknown {
  return name.includes(LONG_KEY_MARK) ? [key, value] : value
}

/** Returns the first characters of a key, which {@link spaceKey} always keeps. */
export function headOf(key: string): string {
  return HEAD.exec(key)?.[0] ?? ''
}
