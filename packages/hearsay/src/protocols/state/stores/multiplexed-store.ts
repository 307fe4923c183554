import { sha256 } from '../../../base/sha256.ts'
import { SipHash } from '../../../base/siphash.ts'
import { encodeUtf8 } from '../../../base/utf8.ts'
import type { StoreReplica } from '../store/store-replica.ts'
import type { CatchUpTracker } from './catch-up-tracker.ts'
import type { StorePeers } from './store-peers.ts'

const HASH = new SipHash(new Uint8Array(16))

/** Returns the 48-bit id that identifies a store in messages. */
export function storeWireId(name: string): number {
  return HASH.hash48(encodeUtf8(name))
}

/** Returns the rendezvous key under which the nodes that have a store open find each other. */
export function rendezvousKey(name: string): Uint8Array {
  return sha256(encodeUtf8(`store ${name}`))
}

/** The number of records that a store has sent and received. */
export interface StoreTraffic {
  recordsSent: number
  recordsReceived: number
}

/** The multiplexer's entry for one open store: its replica, peers and traffic counters. */
export interface MultiplexedStore {
  readonly id: number
  readonly name: string
  readonly store: StoreReplica
  readonly peers: StorePeers
  readonly traffic: StoreTraffic
  /** Set until the store has caught up. */
  catchUp: CatchUpTracker | undefined
}
