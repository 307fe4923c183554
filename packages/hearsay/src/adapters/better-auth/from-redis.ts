import { badOption } from 'hearsay-common'
import { checkWholePrefix, type RedisFormat } from '../import/format.ts'
import { countEntry, isCount, textOf } from '../import/redis-values.ts'
import { spaceKey, spaceValue } from '../key-value/stored-form.ts'
import { authClass, authKey } from './stored-form.ts'

/** The keys of `@better-auth/redis-storage`, or of an application's own secondary storage, for `hearsayStorage()`. */
export const authFromRedis: RedisFormat = ({ fromPrefix = 'better-auth:', toPrefix: given }) => {
  if (fromPrefix === '' && given === undefined)
    throw badOption(
      'pass the keyPrefix of hearsayStorage(): --to-prefix better-auth: for its default, or --to-prefix ""',
    )
  const fullKeyOf = (rest: string): string => (given ?? fromPrefix) + authKey(rest)
  return [
    {
      prefix: fromPrefix,
      keyOf(rest) {
        checkWholePrefix(fromPrefix, rest)
        return spaceKey(fullKeyOf(rest))
      },
      entryOf(rest, value, expiresAt) {
        const text = textOf(value)
        // Only the key of a rate limit has a `|`. Other numbers, such as the time of a revocation, must never be evicted.
        if (rest.includes('|') && isCount(text)) return countEntry(value, expiresAt)
        const fullKey = fullKeyOf(rest)
        return { class: authClass(rest, text), value: spaceValue(spaceKey(fullKey), fullKey, text), expiresAt }
      },
    },
  ]
}
