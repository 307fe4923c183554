import type { Plugin } from '../node/plugin.ts'

/**
 * An internal plugin that holds one flag: whether the node will restart after it leaves. The `catalog` plugin sets the
 * flag, and the `snapshot` plugin reads it.
 */
export function restartIntent(): Plugin<{ isAnnounced: boolean }> {
  return { name: 'restart-intent', isInternal: true, setup: () => ({ isAnnounced: false }) }
}
