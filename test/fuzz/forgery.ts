import { PacketCodec, StreamCodec, WireError, type WireOptions } from '../../packages/hearsay/src/codec/index.ts'
import { AddressBook } from '../../packages/hearsay/src/core/address-book.ts'
import type { Message, PeerId } from '../../packages/hearsay/src/core/index.ts'
import { PACKET, type Packet } from '../../packages/hearsay/src/core/message.ts'
import { SWIM_TAGS, type SwimMessage } from '../../packages/hearsay/src/membership/swim/messages.ts'

/**
 * The maximum number of members that a flood may forge. Without encryption any sender can forge members; this test is
 * about malformed input, not valid forgeries.
 */
const MAX_MEMBERS = 100

/** How the target will treat an input, or `'unsafe'` if it must not be sent. */
export type Verdict = 'accepted' | 'rejected' | 'unsafe'

/**
 * Decodes an input as the target will. An input is unsafe if it would make the target contact an address outside the
 * unused range 127.9.x.x, or if it would forge too many members.
 */
export class ForgeryClassifier {
  readonly #book = new AddressBook()
  readonly #packets: PacketCodec
  readonly #streams: StreamCodec
  readonly #names = new Set<string>()

  constructor(options: Omit<WireOptions, 'book' | 'bindPort'>) {
    const wire = { ...options, book: this.#book, bindPort: () => 7946 }
    this.#packets = new PacketCodec(wire)
    this.#streams = new StreamCodec(wire)
  }

  get forgedMembers(): number {
    return this.#names.size
  }

  classifyPacket(bytes: Uint8Array): Verdict {
    return this.#classify(() => {
      const message = this.#packets.decode(bytes)
      const isSafe = this.#isSafe(message)
      if (!isSafe) return 'unsafe'
      return this.#packets.partError === undefined ? 'accepted' : 'rejected'
    })
  }

  classifyStream(bytes: Uint8Array): Verdict {
    if (bytes.length === 0) return 'accepted' // a port check, which is not an error
    return this.#classify(() => {
      const reader = this.#streams.reader('acceptor')
      const message = reader.push(bytes)
      if (message === undefined) reader.end()
      return message === undefined || this.#isSafe(message) ? 'accepted' : 'unsafe'
    })
  }

  #classify(read: () => Verdict): Verdict {
    try {
      return read()
    } catch (error) {
      if (error instanceof WireError) return 'rejected'
      throw error
    }
  }

  #isSafe(message: Message): boolean {
    const parts = message.tag === PACKET ? (message as Packet).parts : [message]
    return parts.every((part) => this.#isHarmless(part as SwimMessage))
  }

  #isHarmless(part: SwimMessage): boolean {
    switch (part.tag) {
      case SWIM_TAGS.ping:
      case SWIM_TAGS.streamPing:
        return part.source === undefined || this.#isUnusedAddress(part.source)
      case SWIM_TAGS.indirectPing:
        return this.#isUnusedAddress(part.target) && (part.source === undefined || this.#isUnusedAddress(part.source))
      case SWIM_TAGS.alive:
        return this.#isUnusedAddress(part.peer) && this.#admits(part.node)
      case SWIM_TAGS.pushPull:
      case SWIM_TAGS.pushPullReply:
        return part.members.every(({ peer, node }) => this.#isUnusedAddress(peer) && this.#admits(node))
      default:
        return true
    }
  }

  #isUnusedAddress(peer: PeerId): boolean {
    const { ip } = this.#book.addressOf(peer)
    return ip.length === 4 && ip[0] === 127 && ip[1] === 9
  }

  #admits(name: string): boolean {
    if (this.#names.has(name)) return true
    if (this.#names.size >= MAX_MEMBERS) return false
    this.#names.add(name)
    return true
  }
}
