import { concatBytes } from '@noble/hashes/utils.js'
import {
  BoundedMap,
  decodeUtf8,
  type DropCode,
  encodeUtf8,
  hashText,
  HearsayError,
  type NodeWarning,
  sameBytes,
  Slab,
  varintLength,
  VarintReader,
  writeVarint,
} from 'hearsay-common'
import type { Signatures, SignedStatement, Signer, Statement, Verification } from '../core/signatures.ts'
import { type HostCrypto, SIGNATURE_BYTES, SIGNING_KEY_BYTES, type SigningKey, type Verifier } from '../host/host.ts'
import { MAX_NAME_BYTES } from '../membership/swim/limits.ts'
import {
  CERTIFICATE_PURPOSE,
  certifiedContent,
  formatPublicKey,
  operatorMessage,
  parsePublicKey,
  type StrictSettings,
} from './identity.ts'

const HASH_BYTES = 32
/** The size of one step in a Merkle path: one byte for the sibling's side, plus the sibling's hash. */
const STEP_BYTES = 1 + HASH_BYTES
/** The maximum depth of a signed Merkle tree. A batch of more than 2^10 items is signed as several trees. */
const MAX_DEPTH = 10
/**
 * The range of the random part of an instance id (the low 28 bits). The next 20 bits are a hash of the member's name.
 */
const INSTANCE_RANGE = 2 ** 28
const MAX_CACHED = 4096
const STATEMENT_PURPOSE = 'statement'
const NO_BYTES = new Uint8Array(0)
/** Allocates short-lived buffers. All nodes in the process share it. */
const slab = new Slab()
/** The operator's signature of each trusted signer's name and key. */
const certificates = new WeakMap<Signer, Uint8Array>()

/** The decoded first part of a signature, which identifies the signer. */
interface Identity {
  readonly header: Uint8Array
  readonly verify: Verifier
  /**
   * The verified signer. Undefined unless a certificate or the allow-list confirms that the key belongs to the name.
   */
  readonly signer: Signer | undefined
}

/** The services that {@link Trust} needs from its node. */
export interface TrustOwner {
  readonly crypto: HostCrypto
  readonly name: string
  readonly instance: number
  countDrop(code: DropCode): void
  warn(warning: NodeWarning): void
}

/**
 * Derives a member's strict-mode instance id from its name and a random number. Two names can produce the same id, so
 * base permissions on the name, never on the id.
 */
export function bindInstance(name: string, random: number): number {
  return (hashText(name) >>> 12) * INSTANCE_RANGE + (random % INSTANCE_RANGE || 1)
}

/** Returns the bytes that are signed for a statement. */
function encodeStatement({ stream, first, last, digest }: Statement): Uint8Array {
  return slab.concat(encodeUtf8(`${first} ${last} ${digest.length} ${stream}`), digest)
}

/**
 * A node's identity in strict mode, and the signers that the node trusts. Signatures use Ed25519 (RFC 8032). A batch
 * has one signature, over the root of a Merkle tree (Merkle, CRYPTO 1987). See docs/internals/wire.md for the format.
 *
 * @example
 * function isAuthentic({ trust }: PluginContext, content: Uint8Array, signature: Uint8Array): boolean {
 *   const signer = trust?.verify('my-plugin', content, signature)
 *   return typeof signer === 'object' && !signer.isRevoked
 * }
 */
export class Trust implements Signatures {
  /** This node's public key, in its text form. */
  readonly publicKey: string
  readonly #owner: TrustOwner
  readonly #settings: StrictSettings
  readonly #key: SigningKey
  readonly #header: Uint8Array
  readonly #operators: readonly Verifier[]
  readonly #revoked = new Set<string>()
  /** The identities, by instance id. */
  #identities = new BoundedMap<number, Identity>(MAX_CACHED)
  /**
   * A cache of verified messages, keyed by the first bytes of the signature. Each value is the message followed by its
   * signature.
   */
  readonly #verified = new BoundedMap<number, Uint8Array>(MAX_CACHED)
  readonly #statementListeners: ((statement: SignedStatement, signer: Signer) => void)[] = []
  readonly #forgeryListeners: ((sender: string, what: string) => void)[] = []
  readonly #revocationListeners: ((publicKey: string) => void)[] = []
  readonly #signerOf: (name: string) => Signer | undefined

  /**
   * @param signerOf - Returns the signer of a member's latest record.
   * @throws {HearsayError} `ERR_BAD_CERTIFICATE` if the settings do not bind this node's key to this node's name.
   */
  constructor(owner: TrustOwner, settings: StrictSettings, signerOf: (name: string) => Signer | undefined) {
    this.#owner = owner
    this.#settings = settings
    this.#signerOf = signerOf
    this.#key = owner.crypto.signingKey(settings.privateKey)
    this.#operators = settings.operators.map((key) => owner.crypto.verifier(key))
    this.publicKey = formatPublicKey(this.#key.publicKey)
    const problem = this.#ownProblem()
    if (problem !== undefined) throw new HearsayError('ERR_BAD_CERTIFICATE', problem)
    const name = encodeUtf8(owner.name)
    const certificate = settings.certificate?.signature ?? NO_BYTES
    const instance = new Uint8Array(varintLength(owner.instance))
    writeVarint(owner.instance, instance, 0)
    const lengths = Uint8Array.of(name.length, certificate.length)
    this.#header = concatBytes(instance, lengths, name, this.#key.publicKey, certificate)
  }

  /** The size in bytes of a signature from {@link sign}. */
  get signatureBytes(): number {
    return this.#header.length + SIGNATURE_BYTES
  }

  hash(content: Uint8Array): Uint8Array {
    return this.#owner.crypto.hash(content)
  }

  sign(purpose: string, content: Uint8Array): Uint8Array {
    return this.#signRoot(purpose, 0, this.hash(content))
  }

  signBatch(purpose: string, contents: readonly Uint8Array[]): Uint8Array[] {
    const signatures: Uint8Array[] = []
    for (let at = 0; at < contents.length; at += 2 ** MAX_DEPTH)
      signatures.push(...this.#signTree(purpose, contents.slice(at, at + 2 ** MAX_DEPTH)))
    return signatures
  }

  /** @param isRepeated - Whether the signature is likely to arrive again. If false, the result is not cached. */
  verify(purpose: string, content: Uint8Array, signature: Uint8Array | undefined, isRepeated = true): Verification {
    const identity = signature && this.#identify(signature)
    if (signature === undefined || identity === undefined) return 'invalid'
    const pathAt = identity.header.length + SIGNATURE_BYTES
    const depth = (signature.length - pathAt) / STEP_BYTES
    if (!Number.isInteger(depth) || depth < 0 || depth > MAX_DEPTH) return 'invalid'
    let root = this.hash(content)
    for (let at = pathAt; at < signature.length; at += STEP_BYTES) {
      const sibling = signature.subarray(at + 1, at + STEP_BYTES)
      if ((signature[at] as number) > 1) return 'invalid'
      root = this.hash(signature[at] === 0 ? slab.concat(root, sibling) : slab.concat(sibling, root))
    }
    const proof = signature.subarray(identity.header.length, pathAt)
    const signed = signedMessage(purpose, identity.header, depth, root, proof)
    const cacheKey = proof.subarray(0, 4).reduce((key, byte) => (key << 7) ^ byte, 0)
    if (!sameBytes(this.#verified.get(cacheKey) ?? NO_BYTES, signed)) {
      if (!identity.verify(signed.subarray(0, -SIGNATURE_BYTES), proof)) return 'invalid'
      if (isRepeated) this.#verified.set(cacheKey, signed.slice())
    }
    return identity.signer ?? 'untrusted'
  }

  signStatement(statement: Statement): Uint8Array {
    return this.sign(STATEMENT_PURPOSE, encodeStatement(statement))
  }

  verifyStatement(statement: SignedStatement): Verification {
    const signer = this.verify(STATEMENT_PURPOSE, encodeStatement(statement), statement.signature)
    if (typeof signer === 'object') for (const listener of this.#statementListeners) listener(statement, signer)
    return signer
  }

  reportForgery(sender: string | undefined, what: string): void {
    const message = `dropped a ${what} from ${sender ?? 'a member'}: its signature is not that of its origin`
    this.#owner.countDrop('ERR_BAD_SIGNATURE')
    this.#owner.warn({ code: 'ERR_BAD_SIGNATURE', message, peer: sender })
    if (sender !== undefined) for (const listener of this.#forgeryListeners) listener(sender, what)
  }

  /** Returns whether a trusted operator created `signature` with `signAsOperator()`. */
  isFromOperator(purpose: string, content: Uint8Array, signature: Uint8Array): boolean {
    const message = operatorMessage(purpose, content)
    return signature.length === SIGNATURE_BYTES && this.#operators.some((verify) => verify(message, signature))
  }

  /**
   * Returns a 32-byte secret, which this node uses to mark data as already verified. The secret survives restarts. It
   * changes if the node gets a different private key, operator list or allow-list.
   */
  localSecret(purpose: string): Uint8Array {
    const { privateKey, operators, allow } = this.#settings
    const trusted = [operators.map(formatPublicKey).sort(), [...allow].map(([name, key]) => `${key} ${name}`).sort()]
    return this.hash(concatBytes(encodeUtf8(JSON.stringify(['hearsay secret', purpose, trusted])), privateKey))
  }

  /** Returns the public key of this node or of a known member, in text form. */
  publicKeyOf(name: string): string | undefined {
    return name === this.#owner.name ? this.publicKey : this.#signerOf(name)?.publicKey
  }

  /** @internal Returns the certificate that {@link vouchesFor} needs for another member. Empty if there is none. */
  certificateOf(name: string): Uint8Array {
    const signer = this.#signerOf(name)
    return (signer && certificates.get(signer)) ?? NO_BYTES
  }

  /** @internal Returns whether the allow-list or an operator's certificate binds a key to a name. */
  vouchesFor(name: string, publicKey: string, certificate: Uint8Array = NO_BYTES): boolean {
    try {
      const key = parsePublicKey('the key', publicKey)
      if (formatPublicKey(key) !== publicKey) return false // another spelling would evade a revocation
      return this.#settings.allow.get(name) === publicKey || this.#isCertified(name, key, certificate)
    } catch {
      return false
    }
  }

  /** Returns whether {@link revoke} has been called for a public key. */
  isRevoked(publicKey: string): boolean {
    return this.#revoked.has(publicKey)
  }

  /**
   * Stops trusting a public key, which is given in text form. The member that uses the key is disconnected and marked
   * as failed.
   */
  revoke(publicKey: string): void {
    if (this.#revoked.has(publicKey)) return
    this.#revoked.add(publicKey)
    this.#identities = new BoundedMap(MAX_CACHED)
    for (const listener of this.#revocationListeners) listener(publicKey)
  }

  /** Adds a listener that is called for each valid signed statement, including duplicates. */
  onStatement(listener: (statement: SignedStatement, signer: Signer) => void): void {
    this.#statementListeners.push(listener)
  }

  /** Adds a listener for {@link reportForgery}. */
  onForgery(listener: (sender: string, what: string) => void): void {
    this.#forgeryListeners.push(listener)
  }

  /** Adds a listener for {@link revoke}. */
  onRevocation(listener: (publicKey: string) => void): void {
    this.#revocationListeners.push(listener)
  }

  #ownProblem(): string | undefined {
    const { name } = this.#owner
    const { certificate, allow, operators } = this.#settings
    if (certificate === undefined) {
      if (allow.get(name) === this.publicKey) return undefined
      return `nothing binds this node's key to the name "${name}": set strict.certificate, or list ${this.publicKey} under that name in strict.allow`
    }
    if (certificate.name !== name)
      return `strict.certificate is for the name "${certificate.name}", but this node is named "${name}"`
    if (!sameBytes(certificate.publicKey, this.#key.publicKey))
      return 'strict.certificate is for another key than strict.privateKey'
    if (this.#isCertified(name, certificate.publicKey, certificate.signature)) return undefined
    return `strict.certificate was not issued by any of the ${operators.length} keys in strict.operators: add its operator's public key`
  }

  #isCertified(name: string, publicKey: Uint8Array, certificate: Uint8Array): boolean {
    return this.isFromOperator(CERTIFICATE_PURPOSE, certifiedContent(name, publicKey), certificate)
  }

  #signRoot(purpose: string, depth: number, root: Uint8Array): Uint8Array {
    return concatBytes(this.#header, this.#key.sign(signedMessage(purpose, this.#header, depth, root)))
  }

  /**
   * Signs `contents` as the leaves of a Merkle tree. The signature also covers the tree's depth, so that an inner tree
   * node cannot pose as a leaf.
   */
  #signTree(purpose: string, contents: readonly Uint8Array[]): Uint8Array[] {
    const levels: Uint8Array[][] = []
    let level = contents.map((content) => this.hash(content))
    while (level.length > 1) {
      if (level.length % 2 === 1) level.push(level.at(-1) as Uint8Array)
      const below = level
      levels.push(below)
      level = Array.from({ length: below.length / 2 }, (_, i) =>
        this.hash(slab.concat(...below.slice(2 * i, 2 * i + 2))),
      )
    }
    const signed = this.#signRoot(purpose, levels.length, level[0] as Uint8Array)
    return contents.map((_, index) => {
      const signature = new Uint8Array(signed.length + levels.length * STEP_BYTES)
      signature.set(signed)
      for (const [depth, hashes] of levels.entries()) {
        const at = signed.length + depth * STEP_BYTES
        signature[at] = (index >> depth) & 1
        signature.set(hashes[(index >> depth) ^ 1] as Uint8Array, at + 1)
      }
      return signature
    })
  }

  /**
   * Decodes the header of a signature, and checks its certificate. Returns `undefined` if the signature is malformed.
   */
  #identify(signature: Uint8Array): Identity | undefined {
    const reader = new VarintReader(signature)
    const instance = reader.next()
    const known = this.#identities.get(instance)
    if (known !== undefined && sameBytes(known.header, signature.subarray(0, known.header.length))) return known
    const nameBytes = reader.byte()
    const certificateBytes = reader.byte()
    const encodedName = reader.take(nameBytes)
    const key = reader.take(SIGNING_KEY_BYTES)
    const certificate = reader.take(certificateBytes)
    if (encodedName === undefined || key === undefined || certificate === undefined) return undefined
    if (nameBytes > MAX_NAME_BYTES || (certificateBytes !== 0 && certificateBytes !== SIGNATURE_BYTES)) return undefined
    const name = decodeUtf8(encodedName)
    const publicKey = formatPublicKey(key)
    if (instance !== bindInstance(name, instance)) return undefined
    const isTrusted = this.#settings.allow.get(name) === publicKey || this.#isCertified(name, key, certificate)
    const signer = isTrusted ? { name, instance, publicKey, isRevoked: this.isRevoked(publicKey) } : undefined
    const identity = { header: signature.slice(0, reader.at), verify: this.#owner.crypto.verifier(key), signer }
    if (signer) certificates.set(signer, certificate.slice())
    if (isTrusted) this.#identities.set(instance, identity)
    return identity
  }
}

function signedMessage(
  purpose: string,
  header: Uint8Array,
  depth: number,
  root: Uint8Array,
  suffix: Uint8Array = NO_BYTES,
): Uint8Array {
  return slab.concat(encodeUtf8(`hearsay member\0${purpose}\0${depth}\0`), header, root, suffix)
}
