import { badOption, checkName } from 'hearsay-common'
import type { Member } from '../../node/api.ts'

const TAG_PREFIX = 'tag:'

/** The attribute that divides members into groups: their region, their zone, or a tag, as in `'tag:rack'`. */
export type GroupBy = 'region' | 'zone' | `tag:${string}`

/** The member fields that determine a member's groups. An empty region or zone counts as unset. */
export type GroupAttributes = Pick<Member, 'region' | 'zone' | 'tags'>

/** Returns the name of a member's group. Returns `undefined` if the member lacks the attribute that `by` refers to. */
export function groupName({ region, zone, tags }: GroupAttributes, by: string): string | undefined {
  if (by === 'region') return region || undefined
  if (by === 'zone') return zone && region ? `${region}/${zone}` : zone || undefined
  const tag = by.slice(TAG_PREFIX.length)
  return by.startsWith(TAG_PREFIX) && Object.hasOwn(tags, tag) ? tags[tag] : undefined
}

/**
 * Validates a gauge's `by` option.
 * @throws {HearsayError} `ERR_BAD_OPTION` if `by` is invalid. `'region'` and `'zone'` are valid only if this node sets
 *   the option of the same name.
 */
export function checkGroupBy(self: GroupAttributes, by: string): void {
  if (by.startsWith(TAG_PREFIX)) return void checkName('tag', by.slice(TAG_PREFIX.length))
  if (by !== 'region' && by !== 'zone')
    throw badOption(`option "by" is "${by}", but must be "region", "zone" or a tag, such as "tag:rack"`)
  if (groupName(self, by) === undefined)
    throw badOption(`cannot aggregate by ${by}, because this node has none: pass the option "${by}" to createNode()`)
}
