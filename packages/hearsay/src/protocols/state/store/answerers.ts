import { SipHash } from '../../../base/siphash.ts'
import { AnyAnswerer } from '../reconcile/any-answerer.ts'
import type { Answerer } from '../reconcile/dialogue.ts'
import type { ItemSet } from '../reconcile/items/item-set.ts'
import { CodedSet } from '../reconcile/rateless/coded-set.ts'

/** A secret by which nodes compare, 16 bytes, and others that are known too. */
export type Secrets = readonly [Uint8Array, ...Uint8Array[]]

/** What is needed to compare by one secret. */
interface Comparer {
  readonly coded: CodedSet
  readonly answerer: Answerer
}

/**
 * Answers those who compare, each by the secret that it uses: while secrets are changed nodes do not all have the same
 * first one. What is needed for another secret is made when somebody uses it.
 */
export class Answerers {
  readonly #set: ItemSet
  #secrets: Secrets
  readonly #bySecret = new Map<number, Comparer>()

  /** @throws RangeError for a first secret of another length */
  constructor(set: ItemSet, secrets: Secrets) {
    this.#set = set
    this.#secrets = secrets
    this.#comparer(secrets[0])
  }

  /** By what this node asks others. */
  get asking(): CodedSet {
    return this.#comparer(this.#secrets[0]).coded
  }

  /** Undefined if the secret is not known here. */
  by(secret: number): Answerer | undefined {
    const key = this.#secrets.find((other) => nameOfSecret(other) === secret)
    return key && this.#comparer(key).answerer
  }

  /** Other secrets count from now on; what was made for those that are gone is dropped. */
  renew(secrets: Secrets): void {
    this.#secrets = secrets
    const names = new Set(secrets.map(nameOfSecret))
    for (const [name, { coded }] of this.#bySecret) {
      if (names.has(name)) continue
      coded.close()
      this.#bySecret.delete(name)
    }
  }

  #comparer(secret: Uint8Array): Comparer {
    const name = nameOfSecret(secret)
    const known = this.#bySecret.get(name)
    if (known !== undefined) return known
    const coded = new CodedSet(this.#set, secret)
    const comparer = { coded, answerer: new AnyAnswerer(coded) }
    this.#bySecret.set(name, comparer)
    return comparer
  }
}

/** 32 bits by which those who know a secret recognise it, and from which nobody can tell it. */
export function nameOfSecret(secret: Uint8Array): number {
  return new SipHash(secret).hash64(new Uint8Array(0))[0]
}
