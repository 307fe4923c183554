import { type Feature, withFeatures } from '../core/features.ts'
import { BARE_VERSIONS, SERF_VERSIONS } from '../protocols/membership/swim/versions.ts'
import { type CheckedOptions, packTags } from './node-options.ts'

/** Returns the identity that a node announces: its name, encoded tags, and protocol versions with feature flags. */
export function nodeIdentity(options: CheckedOptions): { node: string; meta: Uint8Array; versions: readonly number[] } {
  const isSerf = options.dialect === 'serf'
  const versions = isSerf ? SERF_VERSIONS : BARE_VERSIONS
  return {
    node: options.name,
    meta: isSerf ? packTags(options.tags) : new Uint8Array(0),
    versions: withFeatures(versions, enabledFeatures(options)),
  }
}

function enabledFeatures({ accrual: heartbeats, broadcasts, partition }: CheckedOptions): Feature[] {
  const options = { heartbeats, broadcasts, partition }
  return (Object.keys(options) as Feature[]).filter((feature) => options[feature] !== undefined)
}
