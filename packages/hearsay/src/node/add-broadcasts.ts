import type { Stack } from '../core/stack.ts'
import type { Announcer } from './announcer.ts'
import { Broadcasts } from './broadcasts.ts'
import type { CheckedOptions } from './node-options.ts'
import type { Partition } from './partition.ts'
import type { PinnedPeers } from './pinned-peers.ts'
import type { Runtime } from './runtime.ts'
import { storeSecrets } from './stores/store-secrets.ts'

/** The node that takes part. */
export interface TakingPart {
  readonly node: { readonly ready: Promise<void>; readonly partition: Partition | undefined }
  readonly runtime: Runtime
  readonly options: CheckedOptions
}

/** Lets a node take part in broadcasts and all that is built on them, unless it is not to. */
export function addBroadcasts(
  { node, runtime, options }: TakingPart,
  stack: Stack,
  announcer: Announcer,
  pinned: PinnedPeers,
): Broadcasts | undefined {
  if (options.broadcasts === undefined) return undefined
  return new Broadcasts(stack, options.name, runtime, options.broadcasts, {
    onBroadcast: (message) => announcer.tell({ type: 'broadcast', at: message.at, message }),
    onWarning: (warning) => announcer.warn(warning),
    joined: () => node.ready,
    partition: () => node.partition,
    secretsOf: (store) => storeSecrets(options, store),
    names: () => pinned.names(),
  })
}
