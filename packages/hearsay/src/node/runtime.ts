import type { WireCipher } from '../codec/index.ts'
import type { AddressBook } from '../core/address-book.ts'
import type { Channel, Env, PeerId } from '../core/env.ts'
import type { LayerEvent } from '../core/event.ts'
import type { Layer } from '../core/layer.ts'
import type { NodeWarning } from './api.ts'
import type { ExchangeStats } from './duration-histogram.ts'
import type { MessageTotals } from './message-counts.ts'

/** Callbacks from a runtime to its node. Events are delivered after the current protocol handler has returned. */
export interface RuntimeListener {
  /** Returns the channel that is believed to reach a peer. */
  channelTo(peer: PeerId): Channel
  onEvent(event: LayerEvent): void
  /** May be called for every packet of a flood, so the listener must rate-limit. */
  onWarning(warning: NodeWarning): void
}

/** A runtime's traffic counters. See `NodeStats` for the fields. */
export interface Traffic {
  readonly packetsSent: number
  readonly packetsReceived: number
  readonly bytesSent: number
  readonly bytesReceived: number
  readonly streamsOpened: number
  readonly streamsAccepted: number
  readonly streamsRejected: number
  readonly connectionPacketsSent: number
  readonly connectionPacketsReceived: number
  readonly dropped: Readonly<Record<string, number>>
  readonly eventLoopLagMs: number
  /** When the TLS certificate expires, in milliseconds since the Unix epoch. */
  readonly certificateExpiresAt?: number
  readonly messagesSent: MessageTotals
  readonly messagesReceived: MessageTotals
  readonly exchanges: ExchangeStats
}

/** The clock and network that a node runs on: real sockets or the simulator. */
export interface Runtime {
  readonly env: Env
  readonly book: AddressBook
  /** Returns milliseconds since the Unix epoch, or virtual time in a virtual network. */
  wallClock(): number
  /** Starts the protocol stack. */
  start(stack: Layer, listener: RuntimeListener): void
  /** Runs `action` as a single input to the stack, then delivers the events that it emitted. */
  run<T>(action: () => T): T
  /** Calls `action` once after `delayMs`, which is capped at 24 days. Returns a function that cancels it. */
  schedule(delayMs: number, action: () => void): () => void
  /** Resolves a host name or numeric address to peers. Rejects if the lookup fails. */
  resolve(host: string, port: number): Promise<readonly PeerId[]>
  traffic(): Traffic
  /**
   * Resolves when the connections have enough buffer space that further sends will not be dropped.
   *
   * @param to - Waits only for this peer, until its buffer is almost empty, so that small messages do not queue behind
   *   large ones.
   */
  drained(to?: PeerId): Promise<void>
  /**
   * Overrides the cipher for packets to a peer that only has an old key. Undefined restores the default. Does nothing
   * in a virtual network, which does not encrypt.
   */
  setPeerCipher(peer: PeerId, cipher: WireCipher | undefined): void
  /**
   * Registers external work, such as file I/O, and returns its result. Virtual time does not advance until it settles.
   */
  trackExternal<T>(work: Promise<T>): Promise<T>
  close(): Promise<void>
}
