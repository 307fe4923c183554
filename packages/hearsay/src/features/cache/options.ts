import {
  badOption,
  checkOptions,
  checkString,
  choices,
  HearsayError,
  positiveNumbers,
  type Rules,
  SIGNAL,
  TIMEOUT,
  utf8Length,
  WAIT_RULES,
  withMethods,
} from 'hearsay-common'
import { CODEC } from '../../plugin-api/codec.ts'
import type { CacheOptions, WrapOptions } from './api.ts'

const MAX_KEY_BYTES = 1024
const MAX_TAGS = 64

/** Validates a key, prefix or tag. @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_TOO_LARGE`. */
export function checkKey(kind: string, text: string): string {
  if (/\p{Surrogate}/u.test(checkString(`a ${kind}`, text)))
    throw badOption(`the ${kind} contains half of a surrogate pair, which UTF-8 cannot encode`)
  if (3 * text.length <= MAX_KEY_BYTES || utf8Length(text) <= MAX_KEY_BYTES) return text
  throw new HearsayError('ERR_TOO_LARGE', `a ${kind} has at most ${MAX_KEY_BYTES} bytes: use a hash of a longer one`)
}

/** The rules for the options of `node.cache()`. */
export const CACHE_RULES: Rules<CacheOptions> = {
  store: withMethods(
    'an LRUCache, or another object with get(), set(), delete() and keys()',
    'get',
    'set',
    'delete',
    'keys',
  ),
  ttlMs: positiveNumbers(),
  maxStaleMs: positiveNumbers(),
  loadTimeoutMs: TIMEOUT,
  redis: withMethods('an ioredis client, or another object with eval()', 'eval'),
  redisTimeoutMs: TIMEOUT,
  coalesce: choices('local', 'cluster'),
  coalesceTimeoutMs: TIMEOUT,
  codec: CODEC,
  signal: SIGNAL,
}
const WRAP_RULES: Rules<WrapOptions> = { tags: 'array', ttlMs: CACHE_RULES.ttlMs, ...WAIT_RULES }

/** @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_TOO_LARGE`. */
export function checkWrapOptions(options: WrapOptions): void {
  checkOptions(options, WRAP_RULES)
  if ((options.tags?.length ?? 0) > MAX_TAGS) throw badOption(`an entry has at most ${MAX_TAGS} tags`)
  for (const tag of options.tags ?? []) checkKey('tag', tag)
}
