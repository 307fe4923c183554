import type { Channel, PeerId } from '../../core/env.ts'
import type { TransportKind, TransportState, TransportStates } from '../../core/ports.ts'

/** The UDP path to a peer counts as blocked after this many datagrams in a row are lost. */
const MAX_CONSECUTIVE_MISSES = 3
/**
 * If datagrams fail for this many peers, this node assumes that datagrams are blocked for all peers. Any successful
 * datagram resets the count of failed peers.
 */
const MAX_BLOCKED_PEERS = 2

/**
 * Tracks whether datagrams and streams reach each peer. A firewall often blocks only one of the two. If only datagrams
 * are blocked, packets go over a TCP connection instead.
 */
export class TransportHealth {
  /**
   * The flags of each peer, packed into one number to save memory in large clusters. The constants below define the
   * bits.
   */
  readonly #flags = new Map<PeerId, number>()
  /** False until a transport fails or a peer opens a connection. Until then, all packets go out as datagrams. */
  #mayNeedConnections = false
  /**
   * The number of peers that became unreachable by datagram since the last successful datagram. The count starts at
   * `MAX_BLOCKED_PEERS - 1`, so at startup a single blocked peer makes this node switch to connections.
   */
  #blockedPeers = MAX_BLOCKED_PEERS - 1
  readonly #onChange: (peer: PeerId, transport: TransportKind, isUp: boolean) => void

  /** @param onChange - Called when a transport goes down or recovers. */
  constructor(onChange: (peer: PeerId, transport: TransportKind, isUp: boolean) => void) {
    this.#onChange = onChange
  }

  /** Returns the channel to use for packets to a peer. */
  channelTo(peer: PeerId): Extract<Channel, 'datagram' | 'connection'> {
    if (!this.#mayNeedConnections) return 'datagram'
    const flags = this.#flagsOf(peer)
    const isBlocked = this.#blockedPeers >= MAX_BLOCKED_PEERS || stateOf(flags, 'datagram') === 'down'
    const isNeeded = isBlocked && (flags & CONNECTION_UNSUPPORTED) === 0
    return isNeeded || (flags & INBOUND_CONNECTION) !== 0 ? 'connection' : 'datagram'
  }

  states(peer: PeerId): TransportStates {
    const flags = this.#flagsOf(peer)
    return { datagram: stateOf(flags, 'datagram'), stream: stateOf(flags, 'stream') }
  }

  /** Records that a transport to a peer worked or failed. */
  observe(peer: PeerId, transport: TransportKind, isUp: boolean): void {
    const flags = this.#flagsOf(peer)
    const before = stateOf(flags, transport)
    if (!isUp) this.#mayNeedConnections = true
    if (transport === 'datagram') this.#blockedPeers = isUp ? 0 : this.#blockedPeers + Number(before !== 'down')
    const after = isUp ? 'up' : 'down'
    const updated = withState(isUp ? flags & ~failureFlags(transport) : flags, transport, after)
    if (updated !== flags) this.#flags.set(peer, updated)
    if (before !== after && (before !== 'unknown' || !isUp)) this.#onChange(peer, transport, isUp)
  }

  /** Records that a direct probe failed but an indirect probe succeeded. */
  onDatagramMiss(peer: PeerId): void {
    const flags = this.#flagsOf(peer)
    const missed = Math.min((flags >>> MISSED_SHIFT) + 1, MAX_CONSECUTIVE_MISSES)
    this.#flags.set(peer, (flags & ~MISSED) | (missed << MISSED_SHIFT))
    if (missed === MAX_CONSECUTIVE_MISSES && stateOf(flags, 'stream') !== 'down') this.observe(peer, 'datagram', false)
  }

  /**
   * Records a failed stream. The peer may simply be down or cut off, so the prober tries another stream once the peer
   * answers a datagram.
   */
  onStreamFailure(peer: PeerId): void {
    this.#flags.set(peer, this.#flagsOf(peer) | STREAM_FAILED)
  }

  /**
   * Forgets a peer's stream failures, and returns whether it had any. Also called when an `alive` message about the
   * peer arrives, because the streams may have failed only while the peer was down.
   */
  clearStreamFailure(peer: PeerId): boolean {
    const flags = this.#flagsOf(peer)
    if ((flags & STREAM_FAILED) === 0) return false
    this.#flags.set(peer, flags & ~STREAM_FAILED)
    return true
  }

  /** Records that a peer opened or closed a connection to this node. */
  setInboundConnection(peer: PeerId, isOpen: boolean): void {
    const flags = this.#flagsOf(peer)
    this.#mayNeedConnections ||= isOpen
    if (isOpen) this.#flags.set(peer, flags | INBOUND_CONNECTION)
    else if ((flags & INBOUND_CONNECTION) !== 0) this.#flags.set(peer, flags & ~INBOUND_CONNECTION)
  }

  /** Records that a peer does not support packet connections. */
  onConnectionUnsupported(peer: PeerId): void {
    this.#flags.set(peer, this.#flagsOf(peer) | CONNECTION_UNSUPPORTED)
  }

  /**
   * Forgets the peers that are not in `peers`. A peer with an open connection is kept anyway, because it might become a
   * member.
   */
  keepOnly(peers: ReadonlySet<PeerId>): void {
    for (const [peer, flags] of this.#flags) {
      if ((flags & INBOUND_CONNECTION) === 0 && !peers.has(peer)) this.#flags.delete(peer)
    }
  }

  #flagsOf(peer: PeerId): number {
    return this.#flags.get(peer) ?? 0
  }
}

/** The transport states, indexed by their two-bit code. */
const STATES: readonly TransportState[] = ['unknown', 'up', 'down']
/** The peer does not support packet connections. */
const CONNECTION_UNSUPPORTED = 1 << 4
/** This flag is set when a stream fails, and cleared when a stream succeeds. */
const STREAM_FAILED = 1 << 5
/** Set if the peer opened a connection and sends its packets over it. A successful datagram probe clears this flag. */
const INBOUND_CONNECTION = 1 << 6
/** The highest bits count consecutive missed datagrams. */
const MISSED_SHIFT = 7
const MISSED = -1 << MISSED_SHIFT

/** Returns the failure flags to clear when `transport` is found to work. */
function failureFlags(transport: TransportKind): number {
  return transport === 'datagram' ? CONNECTION_UNSUPPORTED | INBOUND_CONNECTION | MISSED : STREAM_FAILED
}

function shiftOf(transport: TransportKind): number {
  return transport === 'datagram' ? 0 : 2
}

function stateOf(flags: number, transport: TransportKind): TransportState {
  return STATES[(flags >>> shiftOf(transport)) & 3] as TransportState
}

function withState(flags: number, transport: TransportKind, state: TransportState): number {
  return (flags & ~(3 << shiftOf(transport))) | (STATES.indexOf(state) << shiftOf(transport))
}
