import {
  CERTIFICATE_PURPOSE,
  type CertificateRequest,
  certifiedContent,
  formatPublicKey,
  type KeyPair,
  newCertificate,
  newKeyPair,
  operatorMessage,
  parseCertificate,
  parsePrivateKey,
  parsePublicKey,
} from '../node/identity.ts'
import type { NodeSettings } from '../node/settings.ts'
import { Trust } from '../node/trust.ts'
import { NodeCrypto } from './node-crypto.ts'

/**
 * Creates an Ed25519 key pair (RFC 8032) for strict mode. Members and operators use the same kind of key.
 *
 * @example
 * const { publicKey, privateKey } = createKeyPair()
 * await createNode({ name: 'a', key: process.env['HEARSAY_KEY'], strict: { privateKey, allow: { a: publicKey } } })
 */
export function createKeyPair(): KeyPair {
  return newKeyPair(new NodeCrypto())
}

/**
 * Issues a certificate that binds a member's public key to the member's name. Pass it as the `strict.certificate`
 * option. The certificate is not a secret. It does not expire, and is valid until an operator revokes the key.
 *
 * @returns `hs-cert-` followed by hexadecimal digits.
 * @throws {HearsayError} `ERR_BAD_KEY` if a key is malformed or of the wrong kind; `ERR_BAD_OPTION` for an invalid name.
 * @example
 * const [operator, member] = [createKeyPair(), createKeyPair()]
 * const certificate = issueCertificate({ name: 'web-1', publicKey: member.publicKey, operatorKey: operator.privateKey })
 */
export function issueCertificate(request: CertificateRequest): string {
  return newCertificate(new NodeCrypto(), request)
}

/** The public contents of a key or a certificate. */
export interface IdentityContents {
  readonly type: 'private key' | 'public key' | 'certificate'
  readonly name?: string
  readonly publicKey: string
  /** Returns whether the inspected text is a certificate issued by `operator`, which is a public key. */
  readonly isIssuedBy: (operator: string) => boolean
}

/**
 * Decodes a key or a certificate.
 *
 * @throws {HearsayError} `ERR_BAD_KEY` or `ERR_BAD_CERTIFICATE`.
 * @example
 * console.log(inspectIdentity(createKeyPair().publicKey))
 */
export function inspectIdentity(text: string): IdentityContents {
  const crypto = new NodeCrypto()
  if (!text.startsWith('hs-cert-')) {
    const isPrivate = text.startsWith('hs-sec-')
    const key = isPrivate ? crypto.signingKey(parsePrivateKey('it', text)).publicKey : parsePublicKey('it', text)
    return { type: isPrivate ? 'private key' : 'public key', publicKey: formatPublicKey(key), isIssuedBy: () => false }
  }
  const { name, publicKey, signature } = parseCertificate('it', text)
  const message = operatorMessage(CERTIFICATE_PURPOSE, certifiedContent(name, publicKey))
  const isIssuedBy = (operator: string): boolean =>
    crypto.verifier(parsePublicKey('the operator', operator))(message, signature)
  return { type: 'certificate', name, publicKey: formatPublicKey(publicKey), isIssuedBy }
}

/** @throws {HearsayError} `ERR_BAD_CERTIFICATE` if a strict node with these settings would refuse to start. */
export function checkIdentity({ name, strict }: NodeSettings): void {
  const owner = { crypto: new NodeCrypto(), name, instance: 1, countDrop: () => {}, warn: () => {} }
  if (strict !== undefined) void new Trust(owner, strict, () => undefined)
}
