import { setMaxListeners } from 'node:events'
import type { Socket } from 'node:net'
import type { Logger } from 'hearsay'
import { formatIp, isLoopback, parseIp, WarningRateLimiter } from 'hearsay-common'
import { type Slot, SocketBudget } from 'hearsay-common/io'
import { socketShare } from 'hearsay-common/node'
import { mayRunNow, onAccepted, QUICK, TOKEN_CLIENT, takeTurn } from './turns.ts'

const MIB = 2 ** 20
/** The number of input bytes that are parsed before other clients get a turn. */
const PIECE_BYTES = 4096
/**
 * One request counts as at most this many bytes in the memory budget. A larger request is streamed, so it is never
 * fully in memory.
 */
const MAX_INPUT_CHARGE = MIB
/**
 * One response counts as at most this many bytes in the memory budget. Otherwise, a single large response could exceed
 * the whole budget.
 */
const MAX_OUTPUT_CHARGE = 24 * MIB

function budget(group: 'anonymous' | 'authenticated', maxSockets: number, maxBytes: number): SocketBudget {
  const limits = { name: `${group} connections`, maxSockets, maxSocketsPerHost: maxSockets, maxBytes }
  return new SocketBudget(limits, () => performance.now(), socketShare(group))
}

// Files and memory belong to the process, so all listeners share these.
const anonymous = budget('anonymous', 4096, 64 * MIB)
const authenticated = budget('authenticated', 10_000, 256 * MIB)
const connections = new WeakMap<Socket, ClientConnection>()
/**
 * Maps a response body to the connections that are sending it. Only the first connection counts the body against its
 * memory budget.
 */
const senders = new WeakMap<Uint8Array, Set<ClientConnection>>()

/** Called when a client's connection is closed to free resources for other connections. */
export type OnEvicted = (reason: string, client: string) => void

/** Returns a function that logs evicted connections, at most once a minute per client. */
export function logEvictions(logger: Logger | undefined): OnEvicted {
  const limiter = new WarningRateLimiter(() => performance.now())
  return (reason, client) => {
    const code = 'ERR_TOO_MANY_CONNECTIONS'
    const message = `closed a client's connection: ${reason}`
    if (limiter.allows({ code, message, peer: client })) logger?.warn({ code, client: client.trim() }, message)
  }
}

/**
 * Wraps a client's socket and tracks its memory use. When the agent runs out of sockets or memory, it closes one
 * connection of the client with the highest usage.
 */
export class ClientConnection {
  /** Identifies the client, either by its address or by the name of its token. */
  client: string
  /** Whether the client has the rights of a local client. */
  isLoopback: boolean
  /** Whether the client is a health check on this host. `isLoopback` is then false. */
  isLocalCheck = false
  readonly #socket: Socket
  readonly #evict: (reason: string) => void
  readonly #closed = new AbortController()
  #budget = anonymous
  #slot: Slot
  #inputBytes = 0
  #outputBytes = 0
  #undeliveredBytes = 0
  #isSharing = false

  constructor(socket: Socket, onEvicted: OnEvicted) {
    const ip = parseIp((socket.remoteAddress ?? '').replace(/%.*/, ''))
    this.client = ip === undefined ? '' : formatIp(ip)
    this.isLoopback = ip !== undefined && isLoopback(ip)
    this.#socket = socket
    this.#evict = (reason) => {
      socket.destroy()
      onEvicted(reason, this.client)
    }
    this.#slot = this.#budget.add(this.client, this.#evict)
    setMaxListeners(0, this.#closed.signal)
    connections.set(socket, this)
    socket.once('close', () => {
      this.#budget.release(this.#slot)
      this.#closed.abort(null)
    })
    this.#paceInput()
    onAccepted()
  }

  static of(socket: Socket): ClientConnection {
    return connections.get(socket) as ClientConnection
  }

  get isAuthenticated(): boolean {
    return this.#budget === authenticated
  }

  /** Marks the connection as authenticated, so that it is never closed to make room for anonymous clients. */
  authenticate(tokenName: string): void {
    if (this.isAuthenticated || this.#socket.destroyed) return
    this.#budget.release(this.#slot)
    this.client = TOKEN_CLIENT + tokenName
    this.#budget = authenticated
    this.#slot = this.#budget.add(this.client, this.#evict)
    this.#charge()
  }

  /** Waits until the scheduler lets this client run. Returns whether the connection is still open. */
  async takeTurn(isQuick = false): Promise<boolean> {
    if (!mayRunNow()) await takeTurn(isQuick && !this.isAuthenticated ? QUICK : this.client, this.#closed.signal)
    return !this.#socket.destroyed
  }

  /** Marks all requests received so far as answered. They no longer count against the memory budget. */
  onAnswered(): void {
    this.#inputBytes = 0
    this.#charge()
  }

  /** Counts the socket's unsent bytes against the client's memory budget. */
  chargeOutput(): void {
    if (this.#isSharing || this.#outputBytes === this.#socket.writableLength) return
    this.#outputBytes = this.#socket.writableLength
    this.#charge()
  }

  /**
   * Counts a response body against the memory budget. If several connections send the same body, it counts only once.
   * @returns A function to call when the body has been sent.
   */
  chargeSharedOutput(body: Uint8Array): () => void {
    const all = senders.get(body) ?? new Set()
    const chargeFirst = ([first]: Set<ClientConnection>): void => {
      if (first === undefined) return
      first.#outputBytes = body.length
      first.#charge()
    }
    senders.set(body, all.add(this))
    this.#isSharing = true
    chargeFirst(all)
    return () => {
      all.delete(this)
      this.#isSharing = false
      this.chargeOutput()
      chargeFirst(all)
    }
  }

  #charge(): void {
    const input = Math.min(this.#inputBytes, MAX_INPUT_CHARGE) + this.#undeliveredBytes
    this.#budget.charge(this.#slot, input + Math.min(this.#outputBytes, MAX_OUTPUT_CHARGE))
  }

  /** Forwards the socket's input in small pieces, so that parsing a flood of input does not delay timers. */
  #paceInput(): void {
    const socket = this.#socket
    const push = socket.push.bind(socket)
    const read = socket._read.bind(socket)
    const pieces: (Buffer | null)[] = []
    let isWaiting = false
    const deliver = async (): Promise<void> => {
      if (isWaiting) return
      isWaiting = true
      // A token comes early. The end of the input must not overtake the request before it.
      const isStart = pieces[0] !== null && socket.bytesRead - this.#undeliveredBytes < PIECE_BYTES
      if (!(await this.takeTurn(isStart))) return
      isWaiting = false
      const piece = pieces.shift() ?? null
      this.#undeliveredBytes -= piece?.length ?? 0
      this.#inputBytes += piece?.length ?? 0
      push(piece)
    }
    socket._read = (size) => (pieces.length > 0 ? void deliver() : read(size))
    socket.push = (chunk: Buffer | null): boolean => {
      if (chunk !== null && chunk.length <= PIECE_BYTES && pieces.length === 0 && mayRunNow()) {
        this.#inputBytes += chunk.length
        this.#charge()
        return !socket.destroyed && push(chunk)
      }
      if (chunk === null) pieces.push(null)
      else for (let at = 0; at < chunk.length; at += PIECE_BYTES) pieces.push(chunk.subarray(at, at + PIECE_BYTES))
      this.#undeliveredBytes += chunk?.length ?? 0
      this.#charge()
      void deliver()
      return false
    }
  }
}
