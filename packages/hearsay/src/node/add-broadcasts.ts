import type { Stack } from '../core/stack.ts'
import type { EventDispatcher } from './event-dispatcher.ts'
import { Broadcasts } from './broadcasts.ts'
import type { CheckedOptions } from './node-options.ts'
import type { Partition } from './partition.ts'
import type { PinnedPeers } from './pinned-peers.ts'
import type { Runtime } from './runtime.ts'
import { storeSecrets } from './stores/store-secrets.ts'

/** The parts of a node that the broadcast subsystem depends on. */
export interface BroadcastDependencies {
  readonly node: { readonly ready: Promise<void>; readonly partition: Partition | undefined }
  readonly runtime: Runtime
  readonly options: CheckedOptions
}

/**
 * Adds the broadcast layers, and the features built on them, to a node. Returns undefined if broadcasts are disabled.
 */
export function addBroadcasts(
  { node, runtime, options }: BroadcastDependencies,
  stack: Stack,
  dispatcher: EventDispatcher,
  pinned: PinnedPeers,
): Broadcasts | undefined {
  if (options.broadcasts === undefined) return undefined
  return new Broadcasts(stack, options.name, runtime, options.broadcasts, {
    onBroadcast: (message) => dispatcher.dispatch({ type: 'broadcast', at: message.at, message }),
    onWarning: (warning) => dispatcher.warn(warning),
    joined: () => node.ready,
    partition: () => node.partition,
    secretsFor: (store) => storeSecrets(options, store),
    names: () => pinned.names(),
  })
}
