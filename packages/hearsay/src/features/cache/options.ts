import { badOption, checkDelay, checkOptionTypes, checkString, HearsayError, utf8Length } from 'hearsay-common'
import type { CacheOptions, WrapOptions } from './api.ts'

const MAX_KEY_BYTES = 1024
const MAX_TAGS = 64

/** @throws {HearsayError} `ERR_BAD_OPTION` unless the duration is absent or above 0. It may be `Infinity`. */
export function checkDuration(name: string, ms = 1): void {
  if (!(ms > 0)) throw badOption(`${name} is ${ms}, but must be above 0`)
}

/** Validates a key, prefix or tag. @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_TOO_LARGE`. */
export function checkKey(kind: string, text: string, maxBytes: number = MAX_KEY_BYTES): string {
  if (/\p{Surrogate}/u.test(checkString(`a ${kind}`, text)))
    throw badOption(`the ${kind} contains half of a surrogate pair, which UTF-8 cannot encode`)
  if (3 * text.length <= maxBytes || utf8Length(text) <= maxBytes) return text
  throw new HearsayError('ERR_TOO_LARGE', `a ${kind} has at most ${maxBytes} bytes: use a hash of a longer one`)
}

/** @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_TOO_LARGE`. */
export function checkCacheOptions(name: string, options: CacheOptions): void {
  if (checkKey('cache name', name, 90) === '') throw badOption('a cache name must not be empty')
  checkOptionTypes(options, {
    store: ['object'],
    ttlMs: ['number'],
    maxStaleMs: ['number'],
    loadTimeoutMs: ['number'],
    redis: ['object'],
    redisTimeoutMs: ['number'],
    coalesce: ['string'],
    coalesceTimeoutMs: ['number'],
    codec: ['string', 'object'],
  })
  for (const option of ['ttlMs', 'maxStaleMs'] as const) checkDuration(option, options[option])
  for (const option of ['loadTimeoutMs', 'redisTimeoutMs', 'coalesceTimeoutMs'] as const)
    checkDelay(option, options[option])
  checkMethods('store', options.store, ['get', 'set', 'delete', 'keys'], 'an LRUCache')
  checkMethods('redis', options.redis, ['eval'], 'an ioredis client')
  if (![undefined, 'local', 'cluster'].includes(options.coalesce))
    throw badOption("coalesce must be 'local' or 'cluster'")
}

/** @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_TOO_LARGE`. */
export function checkWrapOptions(options: WrapOptions): void {
  checkOptionTypes(options, { tags: ['array'], ttlMs: ['number'], signal: ['object'] })
  checkDuration('ttlMs', options.ttlMs)
  if ((options.tags?.length ?? 0) > MAX_TAGS) throw badOption(`an entry has at most ${MAX_TAGS} tags`)
  for (const tag of options.tags ?? []) checkKey('tag', tag)
}

function checkMethods(option: string, value: object | undefined, methods: readonly string[], example: string): void {
  if (value === undefined || methods.every((method) => typeof Reflect.get(value, method) === 'function')) return
  throw badOption(`${option} must be ${example}, or another object with ${methods.join('(), ')}()`)
}
