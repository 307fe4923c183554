/**
 * The rank of each source folder, by its path below `packages/` without `src/`. A `*` stands for each of several
 * folders. A file may import from its own folder
 * or from a lower rank of its package. Protocols have equal ranks, so they interact only through core/ports.ts. See
 * docs/internals/architecture.md.
 */
const RANKS: Readonly<Record<string, number>> = {
  common: 0,
  'common/io': 4,
  'common/node': 5,
  'common/settings': 6,

  'hearsay/core': 0,
  'hearsay/membership': 1,
  'hearsay/replication/clocks': 1,
  'hearsay/sim': 1,
  'hearsay/codec': 2,
  'hearsay/replication/*/protocol': 3,
  'hearsay/features/*/protocol': 3,
  'hearsay/host': 4,
  'hearsay/transport': 5,
  'hearsay/node': 6,
  'hearsay/plugin-api': 7,
  'hearsay/replication/*': 8,
  'hearsay/features/*': 9,
  'hearsay/assembly': 10,
  'hearsay/platform': 11,
  'hearsay/testing': 11,
  'hearsay/adapters': 12,
  'hearsay/index.ts': 13,
  'hearsay/plugins.ts': 13,
  'hearsay/plugin-api.ts': 13,
  'hearsay/unstable.ts': 13,
  'hearsay/unstable-admin.ts': 13,
  'hearsay/unstable-node.ts': 13,

  'extras/*/protocol': 3,
  'extras/reconcile': 3,
  'extras/*': 9,
  'extras/index.ts': 12,
  'extras/unstable.ts': 12,

  agent: 4,
  'agent/cli': 5,
  'agent/internal.ts': 6,

  'lab/population': 2,
  'lab/protocols': 2,
  'lab/sim': 2,
  'lab/layers': 4,
  'lab/workers': 4,
  'lab/maelstrom': 5,
  'lab/experiments': 6,
  'lab/studies': 7,
  'lab/sweep': 8,
  'lab/playground': 8,
  'lab/cli': 9,

  'web/views': 4,
  'web/dashboard': 5,
  'web/playground': 5,
}

/** Code below this rank is pure: it uses no clock, global randomness, promise or Node module. */
export const FIRST_IMPURE_RANK = 4

/** The impure folders that must still run in a browser and in virtual time, so they use a `Host` instead of Node.js. */
export const PORTABLE: RegExp =
  /^packages\/(?:common\/src\/io|extras\/src|hearsay\/src\/(?:host|transport|node|plugin-api|replication|features|assembly|testing))\//

/** Returns the ranked folder that contains a file, such as `hearsay/features/ring`, or undefined if there is none. */
export function rankedPart(path: string): string | undefined {
  const parts = /^packages\/([^/]+)\/src\/(.+)/.exec(path)?.slice(1).join('/').split('/') ?? []
  return [4, 3, 2, 1].map((length) => parts.slice(0, length).join('/')).find((part) => rankOfPart(part) !== undefined)
}

/** Returns the rank of a file, or undefined if it has none. */
export function rankOf(path: string): number | undefined {
  return rankOfPart(rankedPart(path) ?? '')
}

function rankOfPart(part: string): number | undefined {
  return RANKS[part] ?? RANKS[part.replace(/^(hearsay\/(?:features|replication)|extras)\/[\w-]+(?=\/|$)/, '$1/*')]
}

/** Returns the folder of the feature that contains a file, or undefined if there is none. */
export function featureOf(path: string): string | undefined {
  return /^packages\/(?:hearsay\/src\/features|extras\/src)\/[^/]+(?=\/)/.exec(path)?.[0]
}
