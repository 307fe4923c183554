import { encodeUtf8 } from 'hearsay-common'
import type { PeerId } from 'hearsay/core'
import { bindCallbacks, ConnectionEnv, guarded, memberOf, type Plugin } from 'hearsay/plugin-api'
import { type GossipsubPluginOptions, gossipsubSettings } from './options.ts'
import type { GossipSubCounters } from './protocol/counters.ts'
import { GossipSub } from './protocol/gossip-sub.ts'
import { unsignedPolicy } from './protocol/message-policies.ts'
import { PUBSUB_PROTOCOL } from './protocol/protocol.ts'
import { Gossipsub } from './router.ts'

export type { GossipsubPluginOptions } from './options.ts'
export type { Gossipsub, GossipsubReceipt } from './router.ts'
export type {
  GossipsubEvents,
  GossipsubMessage,
  GossipsubSubscribeOptions,
  GossipsubSubscription,
  GossipsubVerdict,
} from './subscription.ts'

/** The fields that {@link gossipsub} adds to `node.stats()`. */
export interface GossipsubStats {
  readonly gossipsub: Readonly<GossipSubCounters>
}

/** The API that {@link gossipsub} adds to a node. */
export interface GossipsubApi {
  readonly gossipsub: Gossipsub
}

/**
 * Adds `node.gossipsub`: pub/sub with validation and peer scoring (GossipSub v1.2; Vyzovitis et al., 2020). Only
 * members with this plugin participate, and only the subscribers of a topic carry its messages.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
 * @example
 * const node = await createNode({ plugins: [gossipsub()] })
 * const prices = node.gossipsub.subscribe('prices', {
 *   validate: ({ payload }) => (payload.length > 0 ? 'accept' : 'reject'),
 * })
 * prices.on('message', ({ from, payload }) => console.log(from, Buffer.from(payload).toString()))
 * await node.gossipsub.publish('prices', '42.5')
 */
export function gossipsub(options: GossipsubPluginOptions = {}): Plugin<GossipsubApi, never, GossipsubStats> {
  const settings = gossipsubSettings(options)
  const { memberScore } = bindCallbacks(options)
  return {
    name: 'gossipsub',
    setup(context) {
      const applicationScoreOf = (peer: PeerId): number => {
        const member = memberOf(context, peer)
        const score = guarded(context, 'gossipsub.memberScore', 0, () => (member && memberScore?.(member)) ?? 0)
        return Number.isFinite(score) ? score : 0
      }
      const mounted = context.mount(
        PUBSUB_PROTOCOL,
        (env, peers): GossipSub =>
          new GossipSub(new ConnectionEnv(env), peers, {
            ...settings.layer,
            isFullMembership: true,
            policy: unsignedPolicy(encodeUtf8(context.settings.name)),
            sources: { topicScoreOf: settings.topicScoreOf, ...(memberScore && { applicationScoreOf }) },
            validate: (message, id, via) => api.validate(message, id, via),
          }),
      )
      const api = new Gossipsub(context, mounted, settings)
      context.stats(() => ({ gossipsub: { ...mounted.layer.counters } }))
      return { gossipsub: api }
    },
  }
}
