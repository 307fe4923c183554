import type { Socket } from 'node:net'
import type { AgentAccess } from '../access/agent-access.ts'

/** The only version of Serf's RPC protocol. */
const VERSION = 1

/** The error message for an unauthenticated client. Serf clients expect no response body after this error. */
export const AUTHENTICATION_REQUIRED = 'Authentication required'

/** A client's progress through the handshake and authentication. */
export class RpcAccess {
  readonly #agent: AgentAccess
  #hasHandshake = false
  #isAuthenticated = false

  constructor(agent: AgentAccess) {
    this.#agent = agent
  }

  /** Marks the client as authenticated if it runs as the agent's OS user and the agent trusts that user. */
  async identify(socket: Socket): Promise<void> {
    if (await this.#agent.trustsRpcClient(socket)) this.#isAuthenticated = true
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
    const isValid = this.#agent.acceptsRpcKey(key)
    if (isValid) this.#isAuthenticated = true
    return isValid
  }
}
