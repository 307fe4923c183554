import type { AsyncLocalStorage } from 'async_hooks'
import { decodeText } from '../../plugin-api/codec.ts'

/** A value with more dependencies than this is not shared with Redis or other members. */
const MAX_SHARED_DEPENDENCIES = 1000
/** The finite TTL that stands in for `Infinity`, which JSON cannot represent. */
const MAX_TTL_MS = 1e12

/**
 * Records when a cached value was loaded, and which other cached values its loader read. Times come from
 * `host.elapsed()`.
 */
export interface Origin {
  readonly cache: OriginCache
  readonly key: string
  readonly tags: readonly string[]
  /** The value reflects all invalidations before this time. */
  loadedAt: number
  expiresAt: number
  dependencies?: Set<Origin>
}

/** The cache that an {@link Origin} belongs to. */
export interface OriginCache {
  name(): string
  /**
   * Returns the latest time at which a loaded value is known to have been valid. Returns `undefined` if the value must
   * not be served.
   */
  validAt(origin: Origin): number | undefined
}

type Header = [cache: string, key: string, tags: string[], ageMs: number, ttlMs: number][]

/** Tracks which cache load is running in the current async context. Not available in browsers. */
let current: AsyncLocalStorage<{ origin: Origin | undefined }> | undefined

/** Runs a loader by calling `call`. Every cache entry that the loader reads becomes a dependency of `origin`. */
export async function trackDependencies<T>(origin: Origin, call: () => Promise<T>): Promise<T> {
  const hooks = current === undefined ? globalThis.process?.getBuiltinModule?.('async_hooks') : undefined
  current ??= hooks && new hooks.AsyncLocalStorage()
  const scope: { origin: Origin | undefined } = { origin }
  try {
    return await (current === undefined ? call() : current.run(scope, call))
  } finally {
    scope.origin = undefined
  }
}

/** Records `origin` as a dependency of the loader that is currently running, if there is one. */
export function recordRead(origin: Origin): void {
  const reader = current?.getStore()?.origin
  if (reader !== undefined) (reader.dependencies ??= new Set()).add(origin)
}

/** Returns whether a loaded value's dependencies are all still valid, including indirect ones. */
export function hasValidDependencies(origin: Origin): boolean {
  return origin.dependencies === undefined || flatten(origin).every((one) => one.cache.validAt(one) !== undefined)
}

/**
 * Prefixes a cached value with a line of JSON that lists its dependencies. The dependencies were recorded while the
 * value was loading. Returns `undefined` if the value cannot be shared.
 */
export function packValue(
  origin: Origin,
  value: Uint8Array,
  find: (name: string) => OriginCache | undefined,
): Uint8Array | undefined {
  const header: Header = []
  for (const one of flatten(origin)) {
    const { cache, key, tags, expiresAt } = one
    const validAt = find(cache.name()) === cache ? cache.validAt(one) : undefined
    if (validAt === undefined || header.length === MAX_SHARED_DEPENDENCIES) return undefined
    header.push([
      cache.name(),
      key,
      [...tags],
      origin.loadedAt - validAt,
      Math.min(MAX_TTL_MS, expiresAt - origin.loadedAt),
    ])
  }
  const line = new TextEncoder().encode(`${JSON.stringify(header)}\n`)
  const bytes = new Uint8Array(line.length + value.length)
  bytes.set(line)
  bytes.set(value, line.length)
  return bytes
}

/**
 * Reverses {@link packValue}. The load started at `loadedAt` or later. Returns `undefined` if a dependency might have
 * been invalidated, or if its cache is not open on this node.
 */
export function unpackValue(
  bytes: Uint8Array,
  loadedAt: number,
  find: (name: string) => OriginCache | undefined,
): { readonly value: Uint8Array; readonly dependencies: readonly Origin[] } | undefined {
  const end = bytes.indexOf(0x0a)
  const dependencies: Origin[] = []
  for (const [name, key, tags, ageMs, ttlMs] of JSON.parse(decodeText(bytes.subarray(0, end))) as Header) {
    const cache = find(name)
    if (cache === undefined || dependencies.length === MAX_SHARED_DEPENDENCIES) return undefined
    const origin = { cache, key, tags, loadedAt: loadedAt - ageMs, expiresAt: loadedAt + ttlMs }
    if (cache.validAt(origin) === undefined) return undefined
    dependencies.push(origin)
  }
  return { value: bytes.subarray(end + 1), dependencies }
}

function flatten({ dependencies }: Origin): Origin[] {
  const all = new Set(dependencies)
  for (const one of all) for (const inner of one.dependencies ?? []) all.add(inner)
  return [...all]
}
