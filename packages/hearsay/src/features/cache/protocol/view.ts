import { BoundedMap } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'

const DIGEST_MODULUS = 0x1_0000_0000_0000
/** The number of most recently added instances whose subsets {@link View.covers} tries. */
const MAX_RECENT = 12

/** The invalidation layer's record of another member. */
export interface ViewMember {
  readonly peer: PeerId
  readonly name: string
  readonly instance: number
  /** The view revision that added the member. */
  readonly revision: number
  /** Whether the member's address has refused a connection. */
  isStopped: boolean
  /** When the member returned after it had been declared failed. The time is on `InvalidationNode.clock`. */
  returnedAt?: number
  /** The member's latest valid report. Set only on the coordinator. */
  settled?: {
    readonly at: number
    readonly revision: number
    readonly isEstablished: boolean
    readonly isInDoubt: boolean
  }
  /** Whether the member has said that it is established. For the coordinator, this covers its members too. */
  isEstablished?: boolean
}

/** The set of members that must acknowledge this node's invalidations. Nodes compare these sets by digest. */
export class View {
  readonly members: Map<PeerId, ViewMember> = new Map()
  readonly #revisions = new BoundedMap<number, number>(64)
  readonly #self: number
  /** The instances that were added last, whether or not they are still members. */
  readonly #recent = new BoundedMap<number, true>(MAX_RECENT)
  #revision = 0
  #digest: number

  constructor(instance: number) {
    this.#digest = this.#self = instance % DIGEST_MODULUS
  }

  /** The sum of the instance ids, including this node's. */
  get digest(): number {
    return this.#digest
  }

  /** Returns the latest revision whose digest equals `digest`, or undefined if no recent revision matches. */
  revisionOf(digest: number): number | undefined {
    return this.#revisions.get(digest)
  }

  /**
   * Returns true if a peer's view has only members that this node has known. Members that leave together see each other
   * go in different orders, so the peer's view need not be one that this node has had.
   */
  covers(digest: number): boolean {
    if (this.revisionOf(digest) !== undefined) return true
    const sums = [this.#self]
    for (const instance of this.#recent.keys()) sums.push(...sums.map((sum) => (sum + instance) % DIGEST_MODULUS))
    return sums.includes(digest)
  }

  add(peer: PeerId, name: string, instance: number): ViewMember {
    this.#recent.set(instance % DIGEST_MODULUS, true)
    this.#change(instance % DIGEST_MODULUS)
    const member = { peer, name, instance, revision: this.#revision, isStopped: false }
    this.members.set(peer, member)
    return member
  }

  remove({ peer, instance }: ViewMember): void {
    this.#change(DIGEST_MODULUS - (instance % DIGEST_MODULUS))
    this.members.delete(peer)
  }

  #change(summand: number): void {
    this.#digest = (this.#digest + summand) % DIGEST_MODULUS
    this.#revisions.delete(this.#digest)
    this.#revisions.set(this.#digest, ++this.#revision)
  }
}
