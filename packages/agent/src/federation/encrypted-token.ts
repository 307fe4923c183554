import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'
import { sha256 } from '../consul/acl.ts'
import { ConsulError, type ConsulRequest } from '../consul/route.ts'

/** How far the time of a request may be from the gateway's clock. */
const MAX_SKEW_MS = 120_000
const MAX_RECENT_WRITES = 262_144
/** Each key encrypts one message, so the IV can be constant. */
const IV = Buffer.alloc(12)
const TAG_BYTES = 16

type Request = Pick<ConsulRequest, 'method' | 'url' | 'body'>

/** A token that is valid for one request, and that only a gateway with the token's hash can read. */
export interface EncryptedToken {
  /** Identifies the hash, without revealing it. */
  readonly id: string
  readonly nonce: string
  /** When the request was sent, in milliseconds since the Unix epoch. */
  readonly at: number
  /** The ciphertext and its tag, in base64. */
  readonly data: string
}

/**
 * Encrypts a token for a request to another datacenter. The token is sent, instead of a MAC, so that a `secretSha256`
 * from a configuration file is not enough to make requests.
 */
export function encryptToken(token: string, request: Request): EncryptedToken {
  const hash = sha256(token)
  const nonce = randomBytes(16).toString('base64')
  const at = Date.now()
  const cipher = createCipheriv('aes-256-gcm', keyOf(hash, nonce, at, request), IV)
  const data = Buffer.concat([cipher.update(token), cipher.final(), cipher.getAuthTag()])
  return { id: idOf(hash), nonce, at, data: data.toString('base64') }
}

/** Decrypts the tokens of forwarded requests, and refuses replays. */
export class TokenDecrypter {
  /** The times of recent writes, by nonce. Reads are not tracked, because gateways retry them. */
  readonly #writes = new Map<string, number>()

  /**
   * Returns the token, or undefined if its hash is not among `hashes`.
   * @throws ConsulError 403 if the request was altered or replayed; 429 after too many writes.
   */
  decrypt({ id, nonce, at, data }: EncryptedToken, request: Request, hashes: readonly string[]): string | undefined {
    const hash = hashes.find((known) => idOf(known) === id)
    if (hash === undefined) return undefined
    const token = decrypt(keyOf(hash, nonce, at, request), Buffer.from(data, 'base64'))
    if (sha256(token) !== hash) throw denied('was altered on its way: check the gateways')
    const now = Date.now()
    if (Math.abs(now - at) > MAX_SKEW_MS) throw denied('is over 2 minutes old or ahead: check the clocks')
    if (request.method === 'GET') return token
    for (const [seen, sentAt] of this.#writes) {
      if (now - sentAt <= MAX_SKEW_MS) break
      this.#writes.delete(seen)
    }
    if (this.#writes.has(nonce)) throw denied('has already been received: check the gateways')
    if (this.#writes.size >= MAX_RECENT_WRITES) throw new ConsulError(429, 'Too many forwarded writes: retry later')
    this.#writes.set(nonce, at)
    return token
  }
}

/** Returns a MAC of a response, which only a gateway that could read the request's token can compute. */
export function responseMac(
  token: string,
  { nonce }: EncryptedToken,
  { status, headers }: { readonly status: number; readonly headers: { readonly 'X-Consul-Index'?: unknown } },
  body: Uint8Array,
): string {
  const context = JSON.stringify(['hearsay-response', nonce, status, headers['X-Consul-Index']])
  return createHmac('sha256', token).update(context).update(body).digest('base64')
}

function decrypt(key: Buffer, bytes: Buffer): string {
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, IV, { authTagLength: TAG_BYTES })
    decipher.setAuthTag(bytes.subarray(-TAG_BYTES))
    return Buffer.concat([decipher.update(bytes.subarray(0, -TAG_BYTES)), decipher.final()]).toString()
  } catch {
    return ''
  }
}

function idOf(hash: string): string {
  return sha256(`hearsay-forward-id ${hash}`)
}

function keyOf(hash: string, nonce: string, at: number, { method, url, body }: Request): Buffer {
  const context = JSON.stringify(['hearsay-forward', nonce, at, method, url])
  return createHmac('sha256', hash).update(context).update(body).digest()
}

function denied(problem: string): ConsulError {
  return new ConsulError(403, `Permission denied: the forwarded request ${problem}`)
}
