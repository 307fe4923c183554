import { createHash, timingSafeEqual } from 'node:crypto'

/** The only version there is. */
const VERSION = 1

/** What Serf's clients know as the reason for which no body follows. */
export const AUTHENTICATION_REQUIRED = 'Authentication required'

/** How far a client has said who it is: first a handshake, then the key, if the agent has one. */
export class Access {
  readonly #key: string | undefined
  #isGreeted = false
  #isTrusted: boolean

  constructor(key: string | undefined) {
    this.#key = key
    this.#isTrusted = key === undefined
  }

  /** Whether it may do anything. */
  get isOpen(): boolean {
    return this.#isGreeted && this.#isTrusted
  }

  get isGreeted(): boolean {
    return this.#isGreeted
  }

  /** @returns what is wrong with the handshake, if anything is */
  greet(version: number): string | undefined {
    if (version !== VERSION) return 'Unsupported IPC version'
    if (this.#isGreeted) return 'Handshake already performed'
    this.#isGreeted = true
    return undefined
  }

  /** @returns whether the key is right */
  authenticate(key: string): boolean {
    const isRight = timingSafeEqual(digest(key), digest(this.#key ?? ''))
    if (isRight) this.#isTrusted = true
    return isRight
  }
}

/** Of one length, whatever was given. */
function digest(key: string): Buffer {
  return createHash('sha256').update(key).digest()
}
