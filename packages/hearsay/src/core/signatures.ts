/** The member that made a valid signature. */
export interface Signer {
  readonly name: string
  /** The signer's instance id. A malicious member can claim another member's id, so compare the name too. */
  readonly instance: number
  /** The member's public key, in its text form. */
  readonly publicKey: string
  /**
   * Whether an operator has revoked the signer's key. Stored data may still carry signatures made with a revoked key.
   */
  readonly isRevoked: boolean
}

/**
 * The result of checking a signature.
 *
 * - `invalid`: the signature is missing, malformed or wrong. An honest member never forwards such a message.
 * - `untrusted`: the signature is correct, but no certificate or allow-list entry binds the signer's key to the
 *   signer's name. An honest member with a different configuration might forward such a message.
 */
export type Verification = Signer | 'invalid' | 'untrusted'

/**
 * A member's claim about what it wrote to a stream, such as a topic. The claim covers positions `first` to `last`. A
 * member equivocates if it signs two conflicting statements for the same position and instance id.
 */
export interface Statement {
  /** A name that is unique among all protocols, such as `topic:orders`. */
  readonly stream: string
  readonly first: number
  readonly last: number
  /** The {@link Signatures.hash} of the content. */
  readonly digest: Uint8Array
}

/** A {@link Statement} together with the signature that {@link Signatures.signStatement} produced for it. */
export interface SignedStatement extends Statement {
  readonly signature: Uint8Array
}

/**
 * Signs and verifies content in strict mode. A signature includes the signer's name, instance id, key and certificate.
 * A node can therefore verify a signature at any time, even without knowing the signer.
 */
export interface Signatures {
  /** Returns a collision-resistant hash of 32 bytes. */
  hash(content: Uint8Array): Uint8Array
  /**
   * Signs `content`. The signature takes about 170 bytes, plus the length of this node's name.
   * @param purpose - Says what the content is, so that a signature cannot be reused for another kind of message.
   */
  sign(purpose: string, content: Uint8Array): Uint8Array
  /**
   * Signs every item in `contents`, and returns one signature per item. The whole batch costs as much CPU time as a
   * single signature. Each signature can be verified on its own. Doubling the batch size adds 32 bytes to each
   * signature.
   */
  signBatch(purpose: string, contents: readonly Uint8Array[]): Uint8Array[]
  /**
   * Checks a signature. Recent results are cached. After one check, it is cheap to check the same signature again, or
   * any other signature from the same {@link signBatch} call.
   */
  verify(purpose: string, content: Uint8Array, signature: Uint8Array | undefined): Verification
  signStatement(statement: Statement): Uint8Array
  /**
   * Checks a statement's signature. If the signature is valid, also checks whether the signer has made a conflicting
   * statement.
   */
  verifyStatement(statement: SignedStatement): Verification
  /**
   * Counts a message that was dropped as a forgery, and penalizes the sender. A message is a forgery if its signature
   * is invalid, or if its signer is not its origin. Never call this method for an `untrusted` or revoked signer.
   * @param sender - The name of the member that this node received the message from.
   * @param what - The kind of message, such as `'topic message'`.
   */
  reportForgery(sender: string | undefined, what: string): void
}

/** The largest signature that {@link Signatures} produces or accepts, in bytes. */
export const MAX_SIGNATURE_BYTES = 640
