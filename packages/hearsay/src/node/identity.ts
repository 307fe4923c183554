import { type Feature, withFeatures } from '../core/features.ts'
import { BARE_VERSIONS, SERF_VERSIONS } from '../protocols/membership/swim/versions.ts'
import { type CheckedOptions, packTags } from './node-options.ts'

/** How a node introduces itself to others: its name, its tags as they travel, what it understands. */
export function identityOf(options: CheckedOptions): { node: string; meta: Uint8Array; versions: readonly number[] } {
  const isSerf = options.dialect === 'serf'
  const versions = isSerf ? SERF_VERSIONS : BARE_VERSIONS
  return {
    node: options.name,
    meta: isSerf ? packTags(options.tags) : new Uint8Array(0),
    versions: withFeatures(versions, featuresOf(options)),
  }
}

function featuresOf({ accrual: heartbeats, broadcasts, partition }: CheckedOptions): Feature[] {
  const options = { heartbeats, broadcasts, partition }
  return (Object.keys(options) as Feature[]).filter((feature) => options[feature] !== undefined)
}
