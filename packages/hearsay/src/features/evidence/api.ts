/** A verified proof that a member has signed two conflicting statements about the same position in a stream. */
export interface EquivocationProof {
  /** The member that signed both statements. */
  readonly name: string
  readonly publicKey: string
  /** The stream that the statements belong to: `topic:NAME` for a topic, or `member` for the member's own record. */
  readonly stream: string
  /** The first sequence number or incarnation that both statements cover. */
  readonly position: number
  /**
   * The encoded proof, to pass to `verifyProof()`. It is `hs-proof-` followed by hexadecimal digits, and contains no
   * message payloads.
   */
  readonly text: string
}

/** An operator's statement that a member's key is no longer valid. It cannot be undone. */
export interface Revocation {
  /** The revoked key. */
  readonly publicKey: string
  /** The name of the member that had the key. Absent if this node did not know the name when the revocation arrived. */
  readonly name?: string
  /** The public key of the operator that signed the revocation. */
  readonly operator: string
  /** The encoded revocation, to pass to `node.revoke()`. It is `hs-revocation-` followed by hexadecimal digits. */
  readonly text: string
}

/** Node events about equivocation proofs and key revocations. They are emitted in strict mode. */
export type EvidenceEvent =
  /**
   * A member has signed conflicting statements. This node has either detected the conflict or received a new proof of
   * it.
   */
  | { readonly type: 'equivocation'; readonly proof: EquivocationProof }
  /** This node has learned that a key is revoked. The key can be this node's own. */
  | { readonly type: 'revocation'; readonly revocation: Revocation }

/** The API that {@link evidence} adds to a node. */
export interface EvidenceApi {
  /**
   * Revokes a member's key on all members, including members that join later. Every member disconnects the revoked
   * member and refuses the key permanently. The revoked member's name can be used again with a new key. Resolves once
   * this node has applied and saved the revocation.
   *
   * @param target - The result of `createRevocation()`. With `operatorKey`, pass the member's name or public key
   *   instead.
   * @throws {HearsayError} `ERR_OPERATOR_KEY` if the revocation is not signed by one of `strict.operators`;
   *   `ERR_UNSUPPORTED` without strict mode; `ERR_TOO_LARGE` after 16,384 revocations; `ERR_FILE` or `ERR_DISK_FULL` if
   *   the revocation is in effect but not saved yet. Also `ERR_NO_SUCH_MEMBER` or `ERR_BAD_KEY`.
   * @example
   * await node.revoke('web-3', { operatorKey: process.env['OPERATOR_KEY'] })
   */
  revoke(target: string, options?: { readonly operatorKey?: string | undefined }): Promise<Revocation>
  /**
   * Returns each member's public key, by member name. This node is included. The result is empty unless strict mode is
   * on.
   */
  publicKeys(): Record<string, string>
  /** Returns the revocations that this node knows. */
  revocations(): Revocation[]
  /** Returns this node's equivocation proofs: the latest proof for each offending key. */
  proofs(): EquivocationProof[]
}
