import type { Socket } from 'node:net'
import { HearsayError } from 'hearsay'
import { errorMessage, isVisitor } from 'hearsay-common'
import type { Role } from '../consul/acl.ts'
import { DEFAULT_HTTP_ADDRESS } from '../default-address.ts'
import { checkHttps } from '../http/https.ts'
import { checkListenAddress } from '../listen-address.ts'
import type { AgentOptions } from '../options.ts'
import { isSameUser } from './same-user.ts'
import { removeTokenFile, type TokenFile, writeTokenFile } from './token-files.ts'
import { channelOf, isOneOf, randomToken, tokenProof } from './tokens.ts'

/**
 * The format of a valid token. Tokens must be long, because anyone can get the token's hash from the agent and try to
 * crack it offline.
 */
const VALID_TOKEN = /^[!-~]{22,1024}$/

/**
 * Validates the token and the listen addresses. On a non-loopback address, plain HTTP requires `token` or
 * `insecureHttp`, and RPC requires `rpcAuthKey` or `insecureRpc`.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`, `ERR_BAD_ADDRESS` or `ERR_INSECURE_BIND`.
 */
export function checkAccess(options: AgentOptions): void {
  const { http = DEFAULT_HTTP_ADDRESS, monitor, rpc = false, token, rpcAuthKey, insecureHttp, insecureRpc } = options
  if ('insecure' in options)
    throw badOption('"insecure" is set per port: use "insecureGossip", "insecureHttp" or "insecureRpc"')
  if (token !== undefined && !(typeof token === 'string' && VALID_TOKEN.test(token)))
    throw badOption('the token must be 22 to 1024 ASCII characters without spaces: use "hearsay keys generate"')
  if (rpcAuthKey === '') throw badOption('"rpcAuthKey" is empty: set a key, or omit the option')
  if (http !== false) checkListenAddress('http', http, token !== undefined || insecureHttp === true)
  checkHttps(options)
  if (options.https !== undefined) checkListenAddress('https', options.https, true)
  if (monitor !== undefined) checkListenAddress('monitor', monitor, true)
  if (rpc !== false) checkListenAddress('rpc', rpc, rpcAuthKey !== undefined || insecureRpc === true)
}

/** Decides which HTTP and RPC clients may use an agent. */
export class AgentAccess {
  /** The generated token, which is valid until the agent stops. */
  readonly token: string = randomToken()
  /** Whether the HTTP API is served without authentication. */
  readonly isHttpOpen: boolean
  /** Whether Serf RPC is served without authentication. */
  readonly isRpcOpen: boolean
  /**
   * A token that allows only the dashboard's read requests. If the `token` option is set, the read-only token stays the
   * same across restarts.
   */
  readonly readOnlyToken: string
  readonly #options: AgentOptions
  readonly #tokens: readonly string[]
  #file: TokenFile | undefined
  /**
   * One session token per role. A dashboard receives a token when it signs in. Session tokens work only over HTTP, and
   * expire when the agent stops.
   */
  readonly sessions: Record<Role, string> = { owner: randomToken(), reader: randomToken() }

  constructor(options: AgentOptions) {
    const { token, rpcAuthKey, insecureHttp, insecureRpc } = options
    this.#options = options
    this.#tokens = token === undefined ? [this.token] : [this.token, token]
    this.readOnlyToken = tokenProof(token ?? this.token, '', 'read-only')
    this.isHttpOpen = insecureHttp === true && token === undefined
    this.isRpcOpen = insecureRpc === true && rpcAuthKey === undefined
  }

  /** The file that holds the generated token. Undefined until the file is written. */
  get file(): TokenFile | undefined {
    return this.#file
  }

  /**
   * Writes the generated token to a file, so that the CLI can find it.
   * @throws {HearsayError} `ERR_FILE` if the write fails and clients need the generated token to authenticate.
   */
  async writeFile(): Promise<void> {
    const { name, token, tokenDir, logger } = this.#options
    if (isVisitor(name)) return // its client is in the same process
    try {
      this.#file = await writeTokenFile(this.token, tokenDir)
    } catch (cause) {
      const message = `cannot save the API token (${errorMessage(cause)}): set "tokenDir" to a private, writable directory`
      if (token === undefined && !this.isHttpOpen) throw new HearsayError('ERR_FILE', message, { cause })
      logger?.warn({}, message)
    }
  }

  async removeFile(): Promise<void> {
    if (this.#file !== undefined) await removeTokenFile(this.#file)
  }

  /** Returns the role that `token` grants, or undefined if the token is not recognized. */
  roleOf(token: string): Role | undefined {
    if (isOneOf(token, [...this.#tokens, this.sessions.owner])) return 'owner'
    return isOneOf(token, [this.readOnlyToken, this.sessions.reader]) ? 'reader' : undefined
  }

  /** Returns whether an RPC client that presents this key may run commands. */
  acceptsRpcKey(key: string): boolean {
    const { rpcAuthKey } = this.#options
    return this.isRpcOpen || isOneOf(key, rpcAuthKey === undefined ? this.#tokens : [rpcAuthKey])
  }

  /** Returns whether the RPC client on this connection may run commands without presenting a key. */
  async trustsRpcClient(socket: Socket): Promise<boolean> {
    return this.isRpcOpen || (this.#options.rpcAuthKey === undefined && (await isSameUser(socket)))
  }

  /** The tokens that an operator can give to a client. */
  get tokens(): string[] {
    return [...this.#tokens, this.readOnlyToken]
  }

  /** Answers a client's challenge with one {@link tokenProof} for each of the agent's tokens. */
  proofs(challenge: string, socket: Socket): string[] {
    return this.tokens.map((token) => tokenProof(token, challenge, channelOf(socket, 'local')))
  }
}

function badOption(message: string): HearsayError {
  return new HearsayError('ERR_BAD_OPTION', message)
}
