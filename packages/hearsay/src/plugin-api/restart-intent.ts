import type { Plugin } from '../node/plugin.ts'

/** The internal plugin through which the `catalog` plugin tells the `snapshot` plugin that the next leave is a restart. */
export function restartIntent(): Plugin<{ isAnnounced: boolean }> {
  return { name: 'restart-intent', isInternal: true, setup: () => ({ isAnnounced: false }) }
}
