/** Field numbers of libp2p's pubsub protobufs (libp2p/specs, pubsub/README.md and gossipsub v1.0 to v1.2). */
export const RPC = { subscriptions: 1, messages: 2, control: 3 } as const
/** Field numbers of a subscription. */
export const SUBSCRIPTION = { subscribe: 1, topic: 2 } as const
/** Field numbers of a published message. */
export const MESSAGE = { from: 1, data: 2, seqno: 3, topic: 4, signature: 5, key: 6 } as const
/** Field numbers of a control message. */
export const CONTROL = { ihave: 1, iwant: 2, graft: 3, prune: 4, dontWant: 5 } as const
/** Field numbers of IHAVE. */
export const IHAVE = { topic: 1, ids: 2 } as const
/** Field numbers of IWANT and IDONTWANT. */
export const ID_LIST = { ids: 1 } as const
/** Field numbers of PRUNE. GRAFT has only the topic. */
export const PRUNE = { topic: 1, peers: 2, backoff: 3 } as const
/** Field numbers of a peer listed in a PRUNE. */
export const PEER_INFO = { id: 1, record: 2 } as const
