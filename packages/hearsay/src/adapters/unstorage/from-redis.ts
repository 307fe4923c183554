import { type RedisFormat, type RedisLayout, withColon } from '../import/format.ts'
import { textOf } from '../import/redis-values.ts'
import { spaceKey, spaceValue } from '../key-value/stored-form.ts'
import { unstorageClass, unstoragePrefix } from './stored-form.ts'

/** The items of unstorage's Redis driver, for `hearsayDriver()`. Both prefixes are a driver's `base`. */
export const unstorageFromRedis: RedisFormat = ({ fromPrefix = '', toPrefix = fromPrefix }) => {
  const start = unstoragePrefix(toPrefix)
  const layout = (prefix: string): RedisLayout => ({
    prefix,
    keyOf: (rest) => spaceKey(start + rest),
    entryOf(rest, value, expiresAt) {
      const text = textOf(value)
      return {
        class: unstorageClass(rest, text),
        value: spaceValue(spaceKey(start + rest), start + rest, text),
        expiresAt,
      }
    },
  })
  // The driver normalizes its base, but ioredis's option `keyPrefix`, such as `app_`, goes before the keys as it is.
  const ofBase = layout(withColon(fromPrefix.replaceAll(/[/\\]/g, ':').replace(/^:/, '')))
  return /[\p{L}\p{N}]$/u.test(fromPrefix) ? [ofBase] : [ofBase, layout(fromPrefix)]
}
