import { createHash } from 'node:crypto'
import { PRIVATE_PREFIX } from '../../studies/object-repair/app.ts'
import { type Action, conflictKeyOf, tagOf } from '../../studies/object-repair/versions.ts'

/** A change to one bucket, as the plan shows it. */
export interface Step {
  /** A hash of the change and the existing object. If the hash changes, the step must be approved again. */
  readonly id: string
  readonly kind: Action['kind']
  /** The URL of the bucket that this step modifies. */
  readonly bucket: string
  readonly key: string
  /** The size of the object that is written or deleted. */
  readonly bytes: number
  /** For a conflict, the key that keeps a copy of the losing object. */
  readonly keptAs: string | undefined
}

/** Converts an action to a plan step. `bucket` is the URL of the bucket to change. */
export function stepOf(bucket: string, { kind, local, version }: Action): Step {
  const { etag, size, modifiedAt } = local?.object ?? {}
  return {
    id: shortHash([kind, bucket, tagOf(version), etag, size, modifiedAt], 32),
    kind,
    bucket,
    key: version.key,
    bytes: version.content?.size ?? size ?? 0,
    keptAs: kind === 'conflict' && local ? conflictKeyOf(local.version) : undefined,
  }
}

/**
 * Returns the follow-up step for a conflict. The step copies the losing version to `otherBucket`. Returns an empty list
 * if the action is not a conflict.
 */
export function followUpOf(otherBucket: string, { kind, local }: Action): Step[] {
  if (kind !== 'conflict' || local === undefined) return []
  const version = { ...local.version, key: conflictKeyOf(local.version) }
  return [stepOf(otherBucket, { kind: 'copy', local: undefined, version })]
}

/**
 * Creates a function that returns why a step is unsafe, or undefined if the step is safe. A write can be unsafe because
 * some servers treat keys as file paths. On SeaweedFS, for example, writing `a/b` hides the object `a`.
 *
 * @param keys - The keys in both buckets, including folder markers.
 */
export function createKeyCheck(keys: ReadonlySet<string>): (step: Step) => string | undefined {
  const folders = new Set([...keys, PRIVATE_PREFIX].flatMap(foldersOf))
  const collides = (key: string): boolean => folders.has(key) || foldersOf(key).some((folder) => keys.has(folder))
  return ({ kind, key, keptAs }) => {
    if (key.includes('\\') || key.split('/').some((segment) => /^\.{0,2}$/.test(segment)))
      return 'the key has a backslash, or an empty, "." or ".." segment, which some servers rewrite; rename it'
    if (((kind === 'copy' || kind === 'delete') && collides(key)) || (keptAs !== undefined && folders.has(keptAs)))
      return 'one key is a folder of another, which some servers cannot store; rename one of them'
    return undefined
  }
}

/** Hashes a JSON value with SHA-256, and returns the first `digits` hexadecimal digits. */
export function shortHash(value: unknown, digits: number): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, digits)
}

/** Returns the path of each folder that contains `key`, without a trailing slash. */
export function foldersOf(key: string): string[] {
  return [...key.matchAll(/\//g)].map(({ index }) => key.slice(0, index))
}
