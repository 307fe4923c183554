import { ByteWriter, complete, sameBytes, type Steps } from 'hearsay-common'
import type { Signatures } from '../../../../core/signatures.ts'
import {
  compareTimestamps,
  type HybridTimestamp,
  MAX_LOGICAL,
  writeTimestamp,
} from '../../../../replication/clocks/timestamp.ts'
import { writeDependencies } from './dependencies.ts'
import { joinSigned, replacedIn } from './merge.ts'
import { writeSignedFields } from './proof.ts'
import { type EncodedRecord, encodeRecord, hasDependencies, isSigned, type StoreRecord } from './record.ts'
import { contextOf, latestByClock, type SignedVersion, type Version } from './version.ts'

const PURPOSE = 'store write'
const NO_BYTES = new Uint8Array(0)

/** Why a record was rejected. The sender is at fault only if `signature` is `'invalid'`. */
export interface Rejection {
  readonly reason: string
  readonly signature?: 'invalid' | 'untrusted' | undefined
}

const FORGED: Rejection = { reason: 'it is not what its writer has signed', signature: 'invalid' }

/** Signs and verifies the writes of one store. See "Strict mode" in README.md. */
export class RecordSignatures {
  readonly #signatures: Signatures
  readonly #store: string
  readonly #writer: string
  /** Caches the results of {@link prepare}, keyed by the record's bytes. */
  readonly #prepared = new WeakMap<Uint8Array, EncodedRecord | Rejection>()

  /** @param writer - This node's name. */
  constructor(signatures: Signatures, store: string, writer: string) {
    this.#signatures = signatures
    this.#store = store
    this.#writer = writer
  }

  /**
   * Applies a write to a record, as `applyWrite` in merge.ts does, and adds an unsigned proof. Pass the result to
   * {@link sign}.
   */
  applyWrite(
    before: StoreRecord | undefined,
    key: string,
    latest: Version,
    policyKeepsAll: boolean,
    seen?: readonly HybridTimestamp[],
  ): StoreRecord {
    const keepsAll = policyKeepsAll || before?.keepsAll === true
    const replaced = before && (keepsAll || latest.dependencies !== undefined) ? replacedIn(before, seen) : []
    const version = this.#claim(latest, keepsAll, latestByClock(replaced.flatMap(contextOf)))
    return joinSigned(key, [version, ...(before?.versions ?? [])], before ? [before] : [])
  }

  /**
   * Marks every version in a record as written by this node. The timestamps do not change. Pass the result to {@link
   * sign}.
   */
  adopt(record: StoreRecord): StoreRecord {
    const { key, versions, seen, keepsAll } = record
    const replaced = new Map((keepsAll || hasDependencies(record) ? seen : []).map((stamp) => [stamp.node, stamp]))
    for (const { stamp } of versions) if (replaced.has(stamp.node)) replaced.set(stamp.node, predecessor(stamp))
    const stamps = [...replaced.values()].filter(({ wallMs }) => wallMs >= 0)
    const claim = (version: Version): Version => this.#claim(version, keepsAll, stamps.filter(isBefore(version.stamp)))
    return joinSigned(key, versions.map(claim), [record])
  }

  /** Signs the new versions in `records` as one batch. */
  sign(records: readonly StoreRecord[]): EncodedRecord[] {
    const isNew = (version: Version): version is SignedVersion => version.proof?.signature.length === 0
    const contents = records.flatMap(({ key, versions }) => versions.filter(isNew).map((one) => this.#encode(key, one)))
    const signatures = this.#signatures.signBatch(PURPOSE, contents)
    let next = 0
    const signed = (one: Version): Version =>
      isNew(one) ? { ...one, proof: { ...one.proof, signature: signatures[next++] as Uint8Array } } : one
    return records.map((record) => encodeRecord({ ...record, versions: record.versions.map(signed) }))
  }

  /** Verifies a received record in steps, and caches the result for {@link verify}. */
  *prepare(record: EncodedRecord, expiredMs: number): Steps {
    this.#prepared.set(record.bytes, yield* this.verifyInSteps(record, expiredMs))
  }

  /** Like {@link verifyInSteps}, but runs to completion in one call. */
  verify(record: EncodedRecord, expiredMs?: number): EncodedRecord | Rejection {
    const prepared = this.#prepared.get(record.bytes)
    this.#prepared.delete(record.bytes)
    return prepared ?? complete(this.verifyInSteps(record, expiredMs))
  }

  /**
   * Verifies the signatures of a record's versions, and rebuilds the record from those versions. Tampering with
   * unsigned fields therefore has no effect.
   * @param expiredMs - If a version's value has been dropped, the version must expire at or before this time.
   */
  *verifyInSteps(record: StoreRecord, expiredMs: number = Number.MAX_SAFE_INTEGER): Steps<EncodedRecord | Rejection> {
    if (!isSigned(record)) return FORGED
    for (const [i, version] of (record.versions as SignedVersion[]).entries()) {
      const { stamp, untilMs, value, proof } = version
      const isMissing = value === undefined && proof.digest.length > 0 && (i === 0 || proof.keepsAll)
      if (isMissing ? untilMs === Number.POSITIVE_INFINITY : !this.#matches(value, proof.digest)) return FORGED
      const signer = this.#signatures.verify(PURPOSE, this.#encode(record.key, version), proof.signature)
      yield
      if (signer === 'untrusted') return { reason: 'its writer has no trusted certificate or key', signature: signer }
      if (signer === 'invalid' || signer.name !== proof.writer || !proof.replaces.every(isBefore(stamp))) return FORGED
      if (isMissing && untilMs > expiredMs) return { reason: 'its value was dropped before it expired by this clock' }
    }
    return encodeRecord(joinSigned(record.key, record.versions, [record]))
  }

  #matches(value: Uint8Array | undefined, digest: Uint8Array): boolean {
    return value === undefined || sameBytes(this.#signatures.hash(value), digest)
  }

  #claim(version: Version, keepsAll: boolean, replaces: readonly HybridTimestamp[]): Version {
    const digest = version.value === undefined ? NO_BYTES : this.#signatures.hash(version.value)
    return { ...version, proof: { writer: this.#writer, keepsAll, replaces, digest, signature: NO_BYTES } }
  }

  /** Returns the content that a version's signature covers. */
  #encode(key: string, { stamp, origin, untilMs, dependencies, proof }: SignedVersion): Uint8Array {
    const out = new ByteWriter()
    out.text(this.#store)
    out.text(key)
    writeTimestamp(stamp, out)
    out.byte(Number(origin !== undefined))
    if (origin !== undefined) writeTimestamp(origin, out)
    out.double(untilMs)
    writeSignedFields(proof, out)
    if (dependencies !== undefined) writeDependencies(dependencies, out)
    return out.toBytes()
  }
}

function isBefore(limit: HybridTimestamp): (stamp: HybridTimestamp) => boolean {
  return (stamp) => compareTimestamps(stamp, limit) < 0
}

function predecessor({ wallMs, logical, node }: HybridTimestamp): HybridTimestamp {
  return logical > 0 ? { wallMs, logical: logical - 1, node } : { wallMs: wallMs - 1, logical: MAX_LOGICAL, node }
}
