import type { Message } from 'hearsay/core'
import { type Frame, PACKET_KINDS, type PacketKind } from './frame.ts'

/** The content of a packet. A protocol layer sends a message. A full node sends bytes, as a datagram or a TCP chunk. */
export type PacketContent = Message | Uint8Array

interface Packet {
  readonly id: number
  readonly from: number
  readonly to: number
  readonly content: PacketContent
  readonly sentAt: number
  readonly delayMs: number
  readonly isLost: boolean
  kind: PacketKind | undefined
}

const MAX_SHOWN = 600
const MAX_KEPT = 50_000

/** Keeps the packets that are in flight. */
export class Packets {
  sent = 0
  lost = 0
  #packets: Packet[] = []
  #purgeAt = 0

  /** @param delayMs - The packet's travel time. A lost packet has one too. */
  add(now: number, from: number, to: number, content: PacketContent, delayMs: number, isLost: boolean): void {
    if (isLost) this.lost++
    if (now >= this.#purgeAt) {
      this.#packets = this.#inFlight(now)
      this.#purgeAt = now + 100
    }
    const id = this.sent++
    if (this.#packets.length < MAX_KEPT)
      this.#packets.push({ id, from, to, content, sentAt: now, delayMs, isLost, kind: undefined })
  }

  /** Returns a sample of the packets in flight. Consecutive samples contain mostly the same packets. */
  sample(now: number, kindOf: (content: PacketContent) => PacketKind): Frame['packets'] {
    const all = this.#inFlight(now)
    const share = all.length <= MAX_SHOWN ? 1 : (0.9 * MAX_SHOWN) / all.length
    const shown = all.filter(({ id }) => (id * 0.618_033_988_749_895) % 1 < share).slice(0, MAX_SHOWN)
    return {
      from: Uint16Array.from(shown, ({ from }) => from),
      to: Uint16Array.from(shown, ({ to }) => to),
      kind: Uint8Array.from(shown, (packet) => PACKET_KINDS.indexOf((packet.kind ??= kindOf(packet.content)))),
      progress: Float32Array.from(shown, ({ sentAt, delayMs }) => (now - sentAt) / delayMs),
      lost: Uint8Array.from(shown, ({ isLost }) => Number(isLost)),
    }
  }

  #inFlight(now: number): Packet[] {
    return this.#packets.filter(({ sentAt, delayMs, isLost }) => now < sentAt + (isLost ? delayMs / 2 : delayMs))
  }
}
