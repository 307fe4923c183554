import type { RedisFormat } from './format.ts'
import { convertElements, toJson, toNumber, toText } from './redis-values.ts'

/** The formats for an application's own keys, which it reads with the map's methods. */
export const PLAIN_FORMATS: Readonly<Record<'text' | 'json' | 'number' | 'bytes', RedisFormat>> = {
  text: plain(toText),
  json: plain((bytes) => toJson(toText(bytes))),
  number: plain((bytes) => toNumber(toText(bytes))),
  bytes: plain((bytes) => new Uint8Array(bytes)),
}

function plain(convert: (bytes: Uint8Array) => unknown): RedisFormat {
  return ({ fromPrefix = '', toPrefix = '' }) => [
    {
      prefix: fromPrefix,
      takesCollections: true,
      keyOf: (rest) => toPrefix + rest,
      entryOf: (_rest, value, expiresAt) => ({ class: 'own', value: convertElements(value, convert), expiresAt }),
    },
  ]
}
