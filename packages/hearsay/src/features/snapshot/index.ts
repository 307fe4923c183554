import { badOption } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import { Snapshot } from './snapshot.ts'

/** The options of `createNode()` that configure {@link snapshot}. */
export interface SnapshotOptions {
  /**
   * The path of a file that records known members and event clocks, in the format of `serf agent -snapshot`. After a
   * restart, the node uses the file to rejoin without a seed and to skip events that it has already delivered. Each
   * node needs its own file. If `portCount` moves the node to a higher port than the one in `bind`, the actual port
   * number is appended to the path. Default: none.
   */
  readonly snapshot?: string | false | undefined
  /**
   * Whether to rejoin the cluster from the snapshot even after a graceful leave. Requires `snapshot`. Default: `false`.
   */
  readonly rejoin?: boolean | undefined
}

/**
 * The default plugin that persists known members and event clocks across restarts. It does nothing unless the
 * `snapshot` option gives a path.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if the path is empty, or if `rejoin` is set without a path.
 */
export function snapshot({ snapshot: path = false, rejoin = false }: SnapshotOptions = {}): Plugin {
  if (path === '') {
    const advice = 'omit it to disable snapshots'
    throw badOption(`snapshot must be a file path, not an empty string; ${advice}`)
  }
  if (path === false && rejoin) {
    throw badOption('rejoin requires the snapshot option, which records the members to rejoin')
  }
  return {
    name: 'snapshot',
    setup(context) {
      if (path !== false) new Snapshot(context, path, rejoin).attach()
      return {}
    },
  }
}
