import { sha256 } from '../../../base/sha256.ts'
import { SipHash } from '../../../base/siphash.ts'
import { encodeUtf8 } from '../../../base/utf8.ts'
import type { Store } from '../store/store.ts'
import type { Arrival } from './arrival.ts'
import type { Partners } from './partners.ts'

const HASH = new SipHash(new Uint8Array(16))

/** What messages call a store. */
export function numberOf(name: string): number {
  return HASH.hash48(encodeUtf8(name))
}

/** By which those who have a store open find one another. */
export function interestIn(name: string): Uint8Array {
  return sha256(encodeUtf8(`store ${name}`))
}

/** Records that a store has sent and got. */
export interface StoreTraffic {
  recordsSent: number
  recordsReceived: number
}

/** A store that is open here, and who else has it. */
export interface OpenStore {
  readonly id: number
  readonly name: string
  readonly store: Store
  readonly partners: Partners
  readonly traffic: StoreTraffic
  /** Set until it has heard what others have. */
  arrival: Arrival | undefined
}
