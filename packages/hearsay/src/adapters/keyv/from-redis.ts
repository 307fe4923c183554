/**
 * Keyv's entries in Redis. Keyv 4 and 5 pass `NAMESPACE:KEY` to their store, and Keyv 6 passes `KEY`.
 *
 * | Redis has | Written by |
 * |---|---|
 * | `NAMESPACE::NAMESPACE:KEY` | Keyv 5 with `new KeyvRedis()` |
 * | `NAMESPACE:KEY` | `@keyv/redis` 2 and 3 |
 * | `sets:namespace:NAMESPACE:NAMESPACE:KEY` | The same with `useRedisSets: false` |
 * | `NAMESPACE::KEY`, or `KEY` without a namespace | Any of the {@link KeyvSetup}s |
 */
import { fitKey } from '../../features/sharded-map/index.ts'
import {
  AmbiguousLayoutError,
  type ImportSettings,
  longerPrefix,
  type RedisFormat,
  type RedisLayout,
} from '../import/format.ts'
import { textOf } from '../import/redis-values.ts'
import { keyvPrefix, keyvValue } from './stored-form.ts'

/** The namespace of Keyv 4 and 5, unless another is set. */
const DEFAULT_NAMESPACE = 'keyv'
const AMBIGUOUS =
  "the keys do not show where Keyv will look for them: pass --keyv-setup createKeyv-5 for createKeyv() of Keyv 5, keyv-6 for Keyv 6, or no-key-prefix if the new servers' Keyv 5 has useKeyPrefix: false"

type KeyvClass = 'own' | 'cache'

/** Returns the format for a `KeyvStore` that writes entries of a class. */
export function keyvFromRedis(entryClass: KeyvClass): RedisFormat {
  return (settings) => {
    const {
      keyvSetup,
      fromPrefix: given = keyvSetup === 'createKeyv-5' || keyvSetup === 'keyv-6' ? '' : DEFAULT_NAMESPACE,
    } = settings
    const open = (prefix: string, namespace: string, isBare = false): RedisLayout =>
      layoutOf({ prefix, namespace, isBare, entryClass }, settings)
    if (given === '' || given.endsWith('::')) return [open(given, given.slice(0, -2))]
    if (given.endsWith(':')) return [open(given, given.replace(/^sets:namespace:(.+):\1:$/s, '$1:').slice(0, -1), true)]
    const separator = /[^\p{L}\p{N}]{1,16}$/u.exec(given)?.[0]
    const older = [open(`${given}:`, given, true), open(`sets:namespace:${given}:${given}:`, given, true)]
    const custom = separator === undefined ? [] : [open(given, given.slice(0, -separator.length))]
    return [open(`${given}::`, given), ...(keyvSetup === undefined ? older : []), ...custom]
  }
}

interface Place {
  readonly prefix: string
  readonly namespace: string
  /** Whether the prefix includes the namespace that Keyv itself has added. */
  readonly isBare: boolean
  readonly entryClass: KeyvClass
}

function layoutOf(
  { prefix, namespace, isBare, entryClass }: Place,
  { toPrefix, keyvSetup }: ImportSettings,
): RedisLayout {
  const target = toPrefix ?? (namespace || (keyvSetup === 'keyv-6' ? '' : DEFAULT_NAMESPACE))
  /** Returns the key that the new Keyv passes to its store. */
  const storeKeyOf = (rest: string): string => {
    if (isBare && rest.startsWith(':')) throw longerPrefix(`${prefix}:`)
    if (keyvSetup === 'keyv-6' || keyvSetup === 'no-key-prefix') return rest
    if (isBare) return `${target}:${rest}`
    if (keyvSetup === 'createKeyv-5') return prefixed(target, rest)
    const repeated = [namespace, target].find((name) => prefix !== '' && rest.startsWith(`${name}:`))
    if (repeated === undefined) throw new AmbiguousLayoutError(AMBIGUOUS)
    return repeated === target ? rest : prefixed(target, rest.slice(repeated.length + 1))
  }
  return {
    prefix,
    keyOf: (rest) => keyvPrefix(target) + fitKey(storeKeyOf(rest)),
    entryOf: (rest, value, expiresAt) => ({
      class: entryClass,
      value: keyvValue(storeKeyOf(rest), textOf(value)),
      expiresAt,
    }),
  }
}

/** Adds the namespace as Keyv 5.6 does, which leaves a key alone that already starts with it. */
function prefixed(namespace: string, key: string): string {
  return namespace === '' || key.startsWith(`${namespace}:`) ? key : `${namespace}:${key}`
}
