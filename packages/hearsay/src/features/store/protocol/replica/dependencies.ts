import type { ByteReader, ByteWriter } from 'hearsay-common'
import {
  compareTimestamps,
  readTimestamp,
  type HybridTimestamp,
  writeTimestamp,
} from '../../../../replication/clocks/timestamp.ts'

/**
 * The maximum number of dependencies in a record or token. A full list takes about 30 KB. Most records and tokens have
 * one to three dependencies.
 */
export const MAX_DEPENDENCIES = 1000

/** Identifies a write that another write depends on, by key and timestamp. The dependency must become visible first. */
export interface CausalDependency {
  readonly key: string
  readonly stamp: HybridTimestamp
  /** When the dependency expires, in milliseconds since the Unix epoch. Infinity means never. */
  readonly untilMs: number
  /**
   * If true, the dependency is satisfied only by the identified write, or by a write that has seen it. If false, any
   * later write to the key is enough, even a concurrent one.
   */
  readonly isExact: boolean
}

/** Sorts dependencies, and keeps only the latest one for each (key, clock) pair. */
export function distinctDependencies(dependencies: readonly CausalDependency[]): readonly CausalDependency[] {
  const latest = new Map<string, CausalDependency>()
  for (const dependency of dependencies) {
    const known = latest.get(dependencyKey(dependency))
    if (known === undefined || compareTimestamps(dependency.stamp, known.stamp) > 0)
      latest.set(dependencyKey(dependency), dependency)
  }
  return [...latest.values()].sort(compareDependencies)
}

/** Returns the deduplication key of a dependency: its clock id and record key. */
export function dependencyKey({ key, stamp }: CausalDependency): string {
  return `${stamp.node} ${key}`
}

/** Writes a list of dependencies. Each dependency takes 14 bytes plus the size of its key. */
export function writeDependencies(dependencies: readonly CausalDependency[], out: ByteWriter): void {
  out.integer(dependencies.length)
  for (const { key, stamp, untilMs, isExact } of dependencies) {
    out.text(key)
    writeTimestamp(stamp, out)
    const lifetimeMs = untilMs === Number.POSITIVE_INFINITY ? 0 : Math.max(1, untilMs - stamp.wallMs)
    out.integer(2 * lifetimeMs + Number(isExact))
  }
}

/**
 * Reads a list of dependencies. @throws {DecodeError} If the list is malformed or unsorted; only sorted lists are
 * canonical.
 */
export function readDependencies(from: ByteReader): readonly CausalDependency[] {
  const dependencies: CausalDependency[] = []
  for (let left = from.count('dependencies'); left > 0; left--) {
    const dependency = readDependency(from)
    const previous = dependencies.at(-1)
    if (previous !== undefined && compareDependencies(previous, dependency) >= 0)
      from.fail('a dependency is out of order')
    dependencies.push(dependency)
  }
  return dependencies
}

function readDependency(from: ByteReader): CausalDependency {
  const key = from.text('the key of a dependency')
  const stamp = readTimestamp(from)
  const lifetime = from.integer('the lifetime of a dependency')
  const untilMs = lifetime < 2 ? Number.POSITIVE_INFINITY : stamp.wallMs + Math.floor(lifetime / 2)
  return { key, stamp, untilMs, isExact: lifetime % 2 === 1 }
}

function compareDependencies(a: CausalDependency, b: CausalDependency): number {
  if (a.key !== b.key) return a.key < b.key ? -1 : 1
  return a.stamp.node - b.stamp.node
}
