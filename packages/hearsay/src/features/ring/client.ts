import { type ByteWriter, checkOptions, decodeUtf8, HearsayError, WAIT_RULES } from 'hearsay-common'
import type { Waiters } from 'hearsay-common/io'
import type { TraceContext } from '../../core/trace-context.ts'
import { OperationChannel } from '../../plugin-api/operations.ts'
import { TRACE_CONTEXT } from '../rpc/index.ts'
import type { RingRequestOptions } from './api.ts'
import { writeChain } from './call-chain.ts'
import type { BaseContext, RingContext } from './context.ts'
import { shardOf } from '../../core/placement.ts'
import { checkKey, decode, encode, METHODS, REPLIES, writerFor } from './wire.ts'

/** The default timeout for every wait. `node.request()` has the same default. */
export const DEFAULT_TIMEOUT_MS = 30_000
/** Explains why a request has failed on a node that is still starting. */
export const NOT_JOINED = 'was not sent, because this node has not joined its cluster: see node.findings()'
/** Traces the operations of a caller. */
export const REQUESTS: OperationChannel<'hearsay:ring-request'> = new OperationChannel('hearsay:ring-request')
const MIN_BACKOFF_MS = 10
const MAX_BACKOFF_MS = 500
/** The rpc error codes that guarantee that the handler did not run. */
const NOT_RUN: ReadonlySet<string> = new Set(['ERR_UNAVAILABLE', 'ERR_NO_SUCH_MEMBER', 'ERR_UNSUPPORTED'])

/** A call of a method on the owner of a key. */
interface Request {
  readonly key: string
  readonly method: string
  readonly payloadFor: (member: string) => Uint8Array
  readonly options: RingRequestOptions
}

/**
 * Sends each request to the owner of its key. A member that does not own the key redirects the client. Members never
 * forward requests, so they cannot end up waiting for each other.
 */
export class RingClient {
  readonly #ring: RingContext
  readonly #waiters: Waiters
  readonly #isCutOff: () => boolean

  /**
   * @param waiters - Notified when the ownership changes.
   * @param isCutOff - Returns whether this node has lost its quorum. If so, requests wait instead of being sent.
   */
  constructor(ring: RingContext, waiters: Waiters, isCutOff: () => boolean) {
    this.#isCutOff = isCutOff
    this.#ring = ring
    this.#waiters = waiters
  }

  async request(key: string, request: unknown, options: RingRequestOptions): Promise<unknown> {
    const { settings, isNodeBusy } = this.#ring
    checkKey(key)
    checkOptions(options, { ...WAIT_RULES, idempotent: 'boolean' })
    const writer = writerFor(settings.name)
    writer.text(key)
    writer.bytes(encode(settings, request, 'request'))
    const method = isNodeBusy() ? METHODS.nested : METHODS.request
    return this.send(key, method, writer, options, (response) => decode(settings, response, 'response'))
  }

  /** Calls a method on the owner of a key, and returns the response as decoded by `read`. */
  async send<T>(
    key: string,
    method: string,
    writer: ByteWriter,
    options: RingRequestOptions,
    read: (response: Uint8Array) => T,
  ): Promise<T> {
    writeChain(writer)
    writer.double(0)
    const payload = writer.toBytes()
    // Each request carries the recipient's ownership version as a fencing token, because the recipient may lose the key
    // while the request waits in a socket.
    const payloadFor = (member: string): Uint8Array => {
      new DataView(payload.buffer, payload.byteOffset).setFloat64(
        payload.length - 8,
        this.#ring.ownership.versionOf(member),
      )
      return payload
    }
    const { node, settings, counters } = this.#ring
    const request = { key, method, payloadFor, options }
    counters.requests++
    try {
      const response = REQUESTS.hasSubscribers
        ? REQUESTS.trace({ node, ring: settings.name, key }, ({ traceContext }) => this.#route(request, traceContext))
        : this.#route(request)
      return read(await response)
    } catch (error) {
      counters.failed++
      throw error
    }
  }

  /** Sends a request until a member serves it. */
  async #route({ key, method, payloadFor, options }: Request, trace?: TraceContext): Promise<Uint8Array> {
    const { host, ownership, settings, call } = this.#ring
    const { timeoutMs = DEFAULT_TIMEOUT_MS, idempotent = false, signal } = options
    const deadline = host.now() + timeoutMs
    const fail = (code: HearsayError['code'], problem: string, cause?: unknown): HearsayError =>
      new HearsayError(code, `the request for key "${key}" in ${settings.subject} ${problem}`, {
        cause,
      })
    let lost: string | undefined
    /** Returns `ERR_MEMBER_LOST` if an earlier attempt may have run the handler. Otherwise returns `error`. */
    const refusal = (error: HearsayError): HearsayError =>
      lost === undefined
        ? error
        : fail('ERR_MEMBER_LOST', `may have run on ${lost}, and cannot be retried: ${error.message}`, error)
    if (!ownership.hasJoined && !(await this.#waiters.wait(() => ownership.hasJoined, { signal, timeoutMs })))
      throw fail('ERR_EMPTY_RING', NOT_JOINED)
    let obstacle = 'the members of the ring are not known yet'
    for (let backoffMs = MIN_BACKOFF_MS; host.now() < deadline; backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS)) {
      const { placement } = ownership
      if (this.#ring.isRefusing()) throw refusal(emptyRing(this.#ring))
      let member = placement.owner(shardOf(key))?.name
      if (member === undefined && ownership.isReady && this.#ring.hasQuorum()) throw refusal(emptyRing(this.#ring))
      for (const tried: string[] = []; member !== undefined && member !== '' && !tried.includes(member); ) {
        if (this.#isCutOff()) {
          obstacle = this.#ring.describeNoQuorum()
          break
        }
        tried.push(member)
        let reply: Uint8Array
        try {
          const remainingMs = Math.min(timeoutMs, Math.max(1, deadline - host.now()))
          reply = await call(member, method, payloadFor(member), {
            timeoutMs: remainingMs,
            ...(signal && { signal }),
            ...(trace && { [TRACE_CONTEXT]: trace }),
          })
        } catch (error) {
          if (!(error instanceof HearsayError)) throw error
          if (error.code === 'ERR_TIMEOUT')
            throw fail(error.code, `${this.#describeSilence(member, timeoutMs)}; it may or may not have run`, error)
          if (error.code === 'ERR_MEMBER_LOST' && !idempotent)
            throw fail(error.code, `lost contact with ${member}; it may or may not have run`, error)
          if (error.code !== 'ERR_MEMBER_LOST' && !NOT_RUN.has(error.code)) throw error
          if (error.code === 'ERR_MEMBER_LOST') lost = member
          obstacle = `${member} is unavailable`
          break
        }
        if (reply[0] === REPLIES.served) return reply.subarray(1)
        if (reply[0] === REPLIES.busy)
          throw refusal(
            fail('ERR_BUSY', `was refused: too many requests wait on ${member} for a handoff, or for that key`),
          )
        if (reply[0] === REPLIES.noHandler)
          throw refusal(
            fail('ERR_NO_HANDLER', `has no handler on ${member}: give that member "handle", or "weight: 0"`),
          )
        obstacle = `${tried.join(', ')} disagree with this node about the owner`
        const next = (member = decodeUtf8(reply, 1))
        if (reply[0] === REPLIES.lent) tried.length = 0
        // Do not follow a redirect to a member that has given up its keys. That member may exit at any moment, which
        // would leave the request's outcome unknown.
        else if (!ownership.placement.candidates.some(({ name }) => name === next)) break
      }
      const limits = { signal, timeoutMs: Math.min(backoffMs, deadline - host.now()) }
      const wasCutOff = this.#isCutOff()
      await this.#waiters.wait(() => ownership.placement !== placement || this.#isCutOff() !== wasCutOff, limits)
    }
    throw fail('ERR_TIMEOUT', `was not served within ${timeoutMs} ms: ${obstacle}`)
  }

  #describeSilence(member: string, timeoutMs: number): string {
    const { ownership } = this.#ring
    const isStarting = member === ownership.self.name && !ownership.isReady
    return `got no response from ${member} within ${timeoutMs} ms${isStarting ? ', and the ring is not ready' : ''}`
  }
}

/** Returns the error for a ring without owners. */
export function emptyRing({ settings, hasQuorum, describeNoQuorum, describeIncompatible }: BaseContext): HearsayError {
  const advice = 'join a member that has opened it with a weight above 0 and matching tags, and await ready()'
  const message = hasQuorum()
    ? `no member owns keys in ${settings.subject}: ${describeIncompatible() ?? advice}`
    : `${settings.subject} is unavailable: ${describeIncompatible() ?? describeNoQuorum()}`
  return new HearsayError('ERR_EMPTY_RING', message)
}
