import { writeTrailer } from '../../packages/hearsay/src/node/metadata.ts'
import type { Plugin } from '../../packages/hearsay/src/node/plugin.ts'
import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { MemberView } from '../../packages/hearsay/src/core/ports.ts'
import { type Alive, type Dead, SWIM_TAGS } from '../../packages/hearsay/src/protocols/membership/swim/messages.ts'

const LIFETIME_MS = 300
const INSTANCE_BYTES = 6

/**
 * A plugin that sends the SWIM messages of a short-lived member without running one: `alive`, and soon afterward `dead`.
 * The member has its own address and instance id, and advertises the same protocols as this node. Members with an even
 * number leave, and the others are declared failed.
 * @param recipients - The members that get the messages directly. The others get them through gossip.
 */
export function announcer(recipients: readonly string[]): Plugin<{ announce(name: string, number: number): void }> {
  return {
    name: 'announcer',
    setup(context) {
      const { membership, host } = context
      const swim = membership.swim.layer
      const send = (message: Alive | Dead): void => {
        for (const name of recipients) context.run(() => swim.sendTo(membership.peerOf(name) as PeerId, message))
      }
      return {
        announce(node, number) {
          const own = swim.find(swim.node) as MemberView
          const meta = own.meta.slice()
          const trailerAt = meta.length - 3 - (meta.at(-3) as number)
          meta.set(writeTrailer(number, []).subarray(0, INSTANCE_BYTES), trailerAt)
          const peer = membership.addresses.peerAt(Uint8Array.of(100, number >> 16, number >> 8, number), 7946)
          send({ tag: SWIM_TAGS.alive, node, peer, meta, incarnation: 1, versions: own.versions })
          const from = number % 2 === 0 ? node : swim.node
          host.schedule(LIFETIME_MS, () => send({ tag: SWIM_TAGS.dead, node, from, incarnation: 1 }))
        },
      }
    },
  }
}
