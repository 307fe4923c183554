import type { AgentOptions } from '../../../packages/agent/src/index.ts'
import type { NodeOptions } from '../../../packages/hearsay/src/index.ts'
import type { VirtualNodeOptions } from '../../../packages/hearsay/src/testing/index.ts'

// This file is only compiled. It checks that an optional setting accepts `undefined` under `exactOptionalPropertyTypes`.

/** The names of the optional settings, at any depth, that reject `undefined`. */
type Strict<T> = T extends readonly (infer Item)[]
  ? Strict<Item>
  : T extends AbortSignal | Uint8Array | ((...args: never[]) => unknown)
    ? never
    : T extends object
      ? { [K in keyof T]-?: (IsStrict<T, K> extends true ? K : never) | Strict<T[K]> }[keyof T]
      : never

type IsStrict<T, K extends keyof T> = string extends K
  ? false
  : object extends Pick<T, K>
    ? Record<K, undefined> extends Pick<T, K>
      ? false
      : true
    : false

function expectNone<_Names extends never>(): void {}

expectNone<Strict<NodeOptions>>()
expectNone<Strict<Omit<VirtualNodeOptions, 'disk'>>>()
expectNone<Strict<AgentOptions>>()

/** Shows that {@link Strict} finds such a setting in an array, a record and a union. */
export const found: Strict<{ a?: Record<string, false | { b?: number }>[] | undefined }> = 'b'
