import { createHash, timingSafeEqual } from 'node:crypto'

/** The only version of Serf's RPC protocol. */
const VERSION = 1

/** The one error after which Serf clients expect no response body. */
export const AUTHENTICATION_REQUIRED = 'Authentication required'

/** A client's progress through the handshake and, if the agent has a key, authentication. */
export class RpcAccess {
  readonly #key: string | undefined
  #hasHandshake = false
  #isAuthenticated: boolean

  constructor(key: string | undefined) {
    this.#key = key
    this.#isAuthenticated = key === undefined
  }

  /** Whether the client may run commands. */
  get isAuthorized(): boolean {
    return this.#hasHandshake && this.#isAuthenticated
  }

  get hasHandshake(): boolean {
    return this.#hasHandshake
  }

  /** Performs the handshake. @returns An error message, or undefined on success. */
  handshake(version: number): string | undefined {
    if (version !== VERSION) return 'Unsupported IPC version'
    if (this.#hasHandshake) return 'Handshake already performed'
    this.#hasHandshake = true
    return undefined
  }

  /** @returns Whether the key is correct. */
  authenticate(key: string): boolean {
    const isValid = timingSafeEqual(digest(key), digest(this.#key ?? ''))
    if (isValid) this.#isAuthenticated = true
    return isValid
  }
}

/** Hashes a key, because `timingSafeEqual` needs inputs of equal length. */
function digest(key: string): Buffer {
  return createHash('sha256').update(key).digest()
}
