import { SipHash } from '../../../base/siphash.ts'
import { AnyResponder } from '../reconcile/any-responder.ts'
import type { Responder } from '../reconcile/protocol.ts'
import type { ItemSet } from '../reconcile/items/item-set.ts'
import { CodedSet } from '../reconcile/rateless/coded-set.ts'

/** The 16-byte reconciliation secrets. The first is used to initiate, and all are accepted. */
export type Secrets = readonly [Uint8Array, ...Uint8Array[]]

/** The coded set and responder for one secret. */
interface CachedResponder {
  readonly coded: CodedSet
  readonly responder: Responder
}

/**
 * Keeps one responder per secret, because peers may use different secrets during a key rotation. Responders for
 * secondary secrets are created on first use.
 */
export class ResponderCache {
  readonly #set: ItemSet
  #secrets: Secrets
  readonly #bySecret = new Map<number, CachedResponder>()

  /** @throws {RangeError} If the first secret is not 16 bytes long. */
  constructor(set: ItemSet, secrets: Secrets) {
    this.#set = set
    this.#secrets = secrets
    this.#comparer(secrets[0])
  }

  /** The coded set for the primary secret, used to initiate comparisons. */
  get primary(): CodedSet {
    return this.#comparer(this.#secrets[0]).coded
  }

  /** Returns the responder for a secret id, or undefined if the secret is unknown. */
  get(secret: number): Responder | undefined {
    const key = this.#secrets.find((other) => secretId(other) === secret)
    return key && this.#comparer(key).responder
  }

  /** Replaces the secrets and drops the state of those that were removed. */
  setSecrets(secrets: Secrets): void {
    this.#secrets = secrets
    const names = new Set(secrets.map(secretId))
    for (const [name, { coded }] of this.#bySecret) {
      if (names.has(name)) continue
      coded.close()
      this.#bySecret.delete(name)
    }
  }

  #comparer(secret: Uint8Array): CachedResponder {
    const name = secretId(secret)
    const known = this.#bySecret.get(name)
    if (known !== undefined) return known
    const coded = new CodedSet(this.#set, secret)
    const comparer = { coded, responder: new AnyResponder(coded) }
    this.#bySecret.set(name, comparer)
    return comparer
  }
}

/** Returns a 32-bit id that identifies a secret without revealing it. */
export function secretId(secret: Uint8Array): number {
  return new SipHash(secret).hash64(new Uint8Array(0))[0]
}
