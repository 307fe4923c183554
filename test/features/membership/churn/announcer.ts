import { writeTrailer } from '../../../../packages/hearsay/src/node/metadata.ts'
import type { Plugin } from '../../../../packages/hearsay/src/node/plugin.ts'
import type { PeerId } from '../../../../packages/hearsay/src/core/env.ts'
import { packet } from '../../../../packages/hearsay/src/core/message.ts'
import type { MemberView } from '../../../../packages/hearsay/src/core/ports.ts'
import { type Alive, type Dead, SWIM_TAGS } from '../../../../packages/hearsay/src/membership/swim/messages.ts'

const LIFETIME_MS = 100
const INSTANCE_BYTES = 6

/**
 * A plugin that sends the SWIM messages of short-lived members without running them: `alive`, and soon afterward `dead`.
 * Each member has its own address and instance id, and advertises the same protocols as this node. Members with an even
 * number leave, and the others are declared failed.
 * @param recipients - The members that get the messages directly. The others get them through gossip.
 */
export function announcer(recipients: readonly string[]): Plugin<{ announce(numbers: readonly number[]): void }> {
  return {
    name: 'announcer',
    setup(context) {
      const { membership, host } = context
      const swim = membership.swim.layer
      const send = (messages: readonly (Alive | Dead)[]): void => {
        const compound = packet(messages, false)
        for (const name of recipients) context.run(() => swim.sendTo(membership.peerOf(name) as PeerId, compound))
      }
      const alive = (number: number): Alive => {
        const own = swim.find(swim.node) as MemberView
        const meta = own.meta.slice()
        const trailerAt = meta.length - 3 - (meta.at(-3) as number)
        meta.set(writeTrailer(number, []).subarray(0, INSTANCE_BYTES), trailerAt)
        const peer = membership.addresses.peerAt(Uint8Array.of(100, number >> 16, number >> 8, number), 7946)
        return { tag: SWIM_TAGS.alive, node: nameOf(number), peer, meta, incarnation: 1, versions: own.versions }
      }
      const dead = (number: number): Dead => {
        const node = nameOf(number)
        return { tag: SWIM_TAGS.dead, node, from: number % 2 === 0 ? node : swim.node, incarnation: 1 }
      }
      return {
        announce(numbers) {
          send(numbers.map(alive))
          host.schedule(LIFETIME_MS, () => send(numbers.map(dead)))
        },
      }
    },
  }
}

function nameOf(number: number): string {
  return `announced-${number}`
}
