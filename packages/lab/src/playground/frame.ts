/** The possible ground-truth states of a node. `Frame.states` holds indexes into this list. */
export const NODE_STATES = ['up', 'crashed', 'paused', 'left'] as const
/**
 * The statuses that a node can have in other nodes' views. The status is `unknown` if the protocol has no member list.
 */
export const OPINIONS = ['unknown', 'alive', 'suspect', 'failed', 'left', 'quarantined'] as const
/** Whether a node has the latest message or write. The value `spreading` applies only to rumors. */
export const HOLDINGS = ['missing', 'spreading', 'has'] as const
/**
 * The kinds of overlay link. `eager` links carry payloads, and `lazy` links carry announcements. `active` and `passive`
 * are HyParView's views.
 */
export const EDGE_KINDS = ['eager', 'lazy', 'active', 'passive'] as const
/**
 * The kinds of packet. `payload` carries a message or a write, and `gossip` carries membership updates. `control` is
 * for packets that fit no other kind.
 */
export const PACKET_KINDS = ['payload', 'control', 'probe', 'ack', 'gossip'] as const

/** The kind of an overlay link. */
export type EdgeKind = (typeof EDGE_KINDS)[number]
/** The kind of a packet. */
export type PacketKind = (typeof PACKET_KINDS)[number]

/** A measurement. With the unit `%`, the value is from 0 to 100. */
export interface Counter {
  readonly label: string
  readonly value: number
  readonly unit: string
}

/** An entry of the event log. */
export interface LogEntry {
  /** The entry's sequence number within the run, from 0. */
  readonly id: number
  readonly atMs: number
  readonly tone: 'ok' | 'warn' | 'bad' | 'info'
  /** A complete sentence. */
  readonly text: string
}

/** A chart. */
export interface Curve {
  readonly id: 'spread' | 'detection' | 'cost' | 'members' | 'traffic' | 'ownership' | 'sales'
  readonly title: string
  /**
   * Explains the chart and the assumptions behind its theoretical curve. While `x.values` is empty, the note tells the
   * user how to get data.
   */
  readonly note: string
  readonly x: { readonly label: string; readonly unit: string; readonly values: readonly number[] }
  /** The unit of all series. */
  readonly unit: string
  readonly series: readonly {
    readonly label: string
    readonly isTheory: boolean
    /** One value for each entry of `x`. A value is `null` if the run has not reached that time yet. */
    readonly values: readonly (number | null)[]
  }[]
}

/**
 * Describes how the latest message or write has spread. The arrays are in order of arrival. Their first entry is the
 * origin.
 */
export interface Arrivals {
  readonly sentAtMs: number
  readonly node: Uint16Array
  /**
   * The node that the message came from. The value is -1 at the message's origin, or if the protocol does not report
   * the sender.
   */
  readonly parent: Int16Array
  /** The hop count of each arrival. It is 0 for the origin, and -1 if the protocol does not report hops. */
  readonly hop: Int16Array
  /** The time since `sentAtMs`. */
  readonly afterMs: Float32Array
}

/** One of the numbered places in which a node's keys are drawn. */
export interface KeySlot {
  readonly node: number
  readonly slot: number
}

/** A key of the ring, with one of its owners. An `unowned` key is with its last owner. */
export interface KeyPlacement extends KeySlot {
  /** A key is `moved` if it is away from its first owner or has just returned, and `shared` if it has several owners. */
  readonly state: 'settled' | 'moved' | 'unowned' | 'shared'
  /** Where the key came from, unless it is settled or shared. `progress` rises from 0 to 1 after the move. */
  readonly from: (KeySlot & { readonly progress: number }) | undefined
}

/**
 * A snapshot of a simulation. It can be sent with `postMessage()`. The fields from `states` through `zones` are arrays
 * with one entry per node.
 */
export interface Frame {
  readonly nowMs: number
  readonly traceHash: string
  /** Indexes into {@link NODE_STATES}. */
  readonly states: Uint8Array
  /**
   * How other nodes see each node's state. The values are indexes into {@link OPINIONS}. If an observer is selected,
   * these are the observer's opinions. Otherwise, a node is `failed` or `left` if a majority of the running nodes say
   * so. It is `quarantined` or `suspect` if any one of them says so.
   */
  readonly opinions: Uint8Array
  /** Indexes into {@link HOLDINGS}. */
  readonly holdings: Uint8Array
  /** For each node, 1 if it is set to misbehave, and otherwise 0. */
  readonly liars: Uint8Array
  /** For each node, 1 if it is slowed down, and otherwise 0. */
  readonly slow: Uint8Array
  /** Each node's side of the partition. All 0 if there is no partition. */
  readonly groups: Uint8Array
  readonly zones: Uint8Array
  /**
   * The overlay's links. `kind` holds indexes into {@link EDGE_KINDS}. Passive links are included only for the selected
   * observer node.
   */
  readonly edges: { readonly from: Uint16Array; readonly to: Uint16Array; readonly kind: Uint8Array }
  /** A sample of the packets in flight. It holds at most 600 packets. */
  readonly packets: {
    readonly from: Uint16Array
    readonly to: Uint16Array
    /** Indexes into {@link PACKET_KINDS}. */
    readonly kind: Uint8Array
    /** How far each packet has traveled, from 0 (sender) to 1 (receiver). A lost packet disappears at 0.5. */
    readonly progress: Float32Array
    /** 1 for a packet that is lost. */
    readonly lost: Uint8Array
  }
  /** A sample of the ring's keys, whose owners are read once per second. Empty until a ring has formed. */
  readonly keys: readonly KeyPlacement[]
  readonly counters: readonly Counter[]
  /** The measurements of the selected observer node. Empty if no observer is selected. */
  readonly details: readonly Counter[]
  /** The latest 100 entries, oldest first. */
  readonly log: readonly LogEntry[]
  /** How the latest message or write has spread. Undefined until one has been sent. */
  readonly arrivals: Arrivals | undefined
  /** The charts. The first one is the protocol's main chart. */
  readonly curves: readonly Curve[]
}
