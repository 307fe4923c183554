import { concatBytes, hexToBytes } from '@noble/hashes/utils.js'
import {
  badOption,
  checkOptions,
  checkString,
  decodeUtf8,
  encodeUtf8,
  HearsayError,
  toHex,
  unquote,
  utf8Length,
} from 'hearsay-common'
import { type HostCrypto, SIGNATURE_BYTES, SIGNING_KEY_BYTES } from '../host/host.ts'
import { MAX_NAME_BYTES } from '../membership/swim/limits.ts'

/** An Ed25519 key pair of a member or an operator, as text. */
export interface KeyPair {
  /** `hs-pub-` and 64 hexadecimal digits. */
  readonly publicKey: string
  /** The private key: the prefix `hs-sec-`, followed by 64 hexadecimal digits. Keep the key secret. */
  readonly privateKey: string
}

/** The input of `issueCertificate()`. */
export interface CertificateRequest {
  /** The member's name: 1 to 128 bytes. */
  readonly name: string
  /** The member's public key. */
  readonly publicKey: string
  /** The operator's private key. */
  readonly operatorKey: string
}

/** A decoded certificate. */
export interface Certificate {
  readonly name: string
  readonly publicKey: Uint8Array
  /** The operator's signature. */
  readonly signature: Uint8Array
}

/** The options of strict mode. You must set `allow`, or both `certificate` and `operators`, or all three. */
export interface StrictOptions {
  /** This member's private key, from `createKeyPair()`. */
  readonly privateKey: string
  /**
   * The certificate for this member's name and public key. An operator creates it with `issueCertificate()`. Default:
   * none.
   */
  readonly certificate?: string | undefined
  /**
   * The public keys of the operators, at most 16. Any of them can issue certificates, revoke members and change the
   * cluster key. Default: none.
   */
  readonly operators?: readonly string[] | undefined
  /** The public keys of members that need no certificate, keyed by member name. Default: none. */
  readonly allow?: Readonly<Record<string, string>> | undefined
  /**
   * The file in which the node keeps the revocations that it has received. Default: a file in `dataDir`. Without
   * either, revocations are kept only in memory.
   */
  readonly revocations?: string | undefined
}

/** The decoded {@link StrictOptions}. */
export interface StrictSettings {
  readonly privateKey: Uint8Array
  readonly certificate: Certificate | undefined
  readonly operators: readonly Uint8Array[]
  /** Public keys in their text form, by name. */
  readonly allow: ReadonlyMap<string, string>
  readonly revocations: string | undefined
}

/** The text prefix of each kind of key or certificate. */
const PREFIXES = { 'public key': 'hs-pub-', 'private key': 'hs-sec-', certificate: 'hs-cert-' } as const
const MAX_OPERATORS = 16
/** The `purpose` string with which an operator signs certificates. */
export const CERTIFICATE_PURPOSE = 'certificate'

/** Implements `createKeyPair()`. */
export function newKeyPair(crypto: HostCrypto): KeyPair {
  const privateKey = crypto.randomBytes(SIGNING_KEY_BYTES)
  const publicKey = formatPublicKey(crypto.signingKey(privateKey).publicKey)
  return { publicKey, privateKey: PREFIXES['private key'] + toHex(privateKey) }
}

/** Implements `issueCertificate()`. */
export function newCertificate(crypto: HostCrypto, request: CertificateRequest): string {
  checkOptions(request, { name: 'string', publicKey: 'string', operatorKey: 'string' })
  const length = utf8Length(checkString('name', request.name))
  if (length < 1 || length > MAX_NAME_BYTES)
    throw badOption(`name is ${length} bytes, but must be 1 to ${MAX_NAME_BYTES}`)
  const content = certifiedContent(request.name, parsePublicKey('publicKey', request.publicKey))
  const signature = signAsOperator(crypto, request.operatorKey, CERTIFICATE_PURPOSE, content)
  return PREFIXES.certificate + toHex(concatBytes(signature, content))
}

/** Returns the bytes that an operator signs to bind a key to a name. */
export function certifiedContent(name: string, publicKey: Uint8Array): Uint8Array {
  return concatBytes(publicKey, encodeUtf8(name))
}

/**
 * Returns a 64-byte operator signature. `Trust.isFromOperator` verifies it.
 * @throws {HearsayError} `ERR_BAD_KEY` if `operatorKey` is not a private key.
 */
export function signAsOperator(
  crypto: HostCrypto,
  operatorKey: string,
  purpose: string,
  content: Uint8Array,
): Uint8Array {
  return crypto.signingKey(parsePrivateKey('operatorKey', operatorKey)).sign(operatorMessage(purpose, content))
}

/**
 * Returns the bytes that an operator signs. They start with a prefix, so they cannot be confused with bytes that a
 * member signs.
 */
export function operatorMessage(purpose: string, content: Uint8Array): Uint8Array {
  return concatBytes(encodeUtf8(`hearsay operator\0${purpose}\0`), content)
}

/** Returns the text form of a public key. */
export function formatPublicKey(publicKey: Uint8Array): string {
  return PREFIXES['public key'] + toHex(publicKey)
}

/**
 * Decodes a public key from its text form.
 * @throws {HearsayError} `ERR_BAD_KEY`. The error message uses `what` as the option name.
 */
export function parsePublicKey(what: string, text: string): Uint8Array {
  return parse(what, 'public key', text, SIGNING_KEY_BYTES, SIGNING_KEY_BYTES)
}

/**
 * Decodes a private key from its text form.
 * @throws {HearsayError} `ERR_BAD_KEY`. The error message uses `what` as the name of the option.
 */
export function parsePrivateKey(what: string, text: string): Uint8Array {
  return parse(what, 'private key', text, SIGNING_KEY_BYTES, SIGNING_KEY_BYTES)
}

/** Decodes a certificate without verifying it. @throws {HearsayError} `ERR_BAD_CERTIFICATE` */
export function parseCertificate(what: string, text: string): Certificate {
  const nameAt = SIGNATURE_BYTES + SIGNING_KEY_BYTES
  const bytes = parse(what, 'certificate', text, nameAt + 1, nameAt + MAX_NAME_BYTES)
  const signature = bytes.slice(0, SIGNATURE_BYTES)
  const publicKey = bytes.slice(SIGNATURE_BYTES, nameAt)
  return { name: decodeUtf8(bytes, nameAt), publicKey, signature }
}

/** @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_BAD_KEY` or `ERR_BAD_CERTIFICATE`. */
export function strictSettings(options: StrictOptions): StrictSettings {
  checkOptions(options, {
    privateKey: 'string',
    certificate: 'string',
    operators: 'array',
    allow: 'object',
    revocations: 'string',
  })
  const { privateKey, certificate, operators = [], allow = {}, revocations } = options
  if (operators.length > MAX_OPERATORS)
    throw badOption(`strict.operators has ${operators.length} keys, but the limit is ${MAX_OPERATORS}`)
  const allowed = Object.entries(allow).map(
    ([name, key]) => [name, formatPublicKey(parsePublicKey(`strict.allow["${name}"]`, key))] as const,
  )
  return {
    privateKey: parsePrivateKey('strict.privateKey', privateKey),
    certificate: certificate === undefined ? undefined : parseCertificate('strict.certificate', certificate),
    operators: operators.map((key, index) => parsePublicKey(`strict.operators[${index}]`, key)),
    allow: new Map(allowed),
    revocations,
  }
}

/** Parses the text form of a key or certificate. The error never quotes the text, which may be a secret. */
function parse(what: string, kind: keyof typeof PREFIXES, text: string, min: number, max: number): Uint8Array {
  const trimmed = typeof text === 'string' ? unquote(text) : ''
  const [actual, prefix] = Object.entries(PREFIXES).find(([, start]) => trimmed.startsWith(start)) ?? []
  const digits = trimmed.slice(prefix?.length)
  const isWhole = digits.length >= 2 * min && digits.length <= 2 * max && /^(?:[0-9a-f]{2})+$/.test(digits)
  if (actual === kind && isWhole) return hexToBytes(digits)
  const problem =
    actual === kind
      ? `is a damaged ${kind}: copy it again`
      : `must be a ${kind}, which starts with "${PREFIXES[kind]}"${actual === undefined ? '' : `, but is a ${actual}`}`
  throw new HearsayError(kind === 'certificate' ? 'ERR_BAD_CERTIFICATE' : 'ERR_BAD_KEY', `${what} ${problem}`)
}
