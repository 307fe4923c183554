import { badOption, errorMessage, HearsayError } from 'hearsay-common'
import { detached, safely } from 'hearsay-common/io'
import type { Topic, TopicGap, TopicMessage } from '../../features/topics/index.ts'
import { BUILT_IN } from '../../features/rpc/index.ts'
import type { Member } from '../../node/api.ts'
import {
  type CallId,
  type CallInfo,
  type Command,
  decodeMessage,
  encodeMessage,
  type Frame,
  type ResponseHeader,
  type TopicHeader,
} from './messages.ts'
import type { Namespace } from './packet-codec.ts'
import { Response } from './response.ts'
import { type AdapterNode, Servers } from './servers.ts'

/** The maximum time that a server keeps a response open, even if the caller's timeout is longer. */
const MAX_RESPONSE_MS = 3_600_000
/**
 * The maximum number of unfinished responses to other servers. At the limit, each new call times out for the caller,
 * and this server reports the call as a gap.
 */
const MAX_RESPONSES = 100_000
const FLUSH_INTERVAL_MS = 5

/** A local socket.io namespace that receives commands from other servers. */
export interface Receiver {
  readonly nsp: Namespace
  /** The connected clients, by id. */
  readonly sids: ReadonlyMap<string, unknown>
  /** Runs a command from another server. `response` is undefined unless the sender expects one. */
  onCommand(command: Command, frames: Frame[], response: Response | undefined, from: string): void
}

/** Receives the problems that cannot be reported to a caller. */
export interface Reporter {
  onError(error: Error): void
  onGap(gap: TopicGap): void
}

/** A command that this server has sent. It is tracked while responses are outstanding. */
interface Call {
  /** The members whose responses are still expected. Undefined until the node has joined. */
  waiting: Set<Member> | undefined
  /**
   * The next part number expected from each responding server. It is Infinity once that server's response is complete.
   */
  readonly nextParts: Map<Member['instance'], number>
  /** The error with which the call ends, once the other servers have responded. */
  error?: Error
  readonly onFrames: (frames: Frame[]) => void
  readonly settle: (error?: Error) => void
}

/**
 * Connects a node's socket.io namespaces to the other servers. All commands share one topic, which keeps them in order.
 * Responses go only to the caller.
 */
export class Channel {
  reporter: Reporter
  readonly #node: AdapterNode
  readonly #name: string
  /**
   * The topic handle for publishing. It stays open after the server closes, so that `disconnect` listeners can still
   * emit events.
   */
  readonly #publisher: Topic
  readonly #servers: Servers
  readonly #receivers = new Map<string, Receiver>()
  readonly #calls = new Map<number, Call>()
  readonly #responses = new Map<string, Response>()
  #stop: (() => void) | undefined
  readonly #joined: Promise<void>
  #hasJoined = false
  #lastId = 0
  #flushedAt = -Infinity

  constructor(node: AdapterNode, key: string, reporter: Reporter) {
    this.reporter = reporter
    this.#node = node
    this.#name = `_hearsay_socket.io/${key}`
    this.#publisher = node.topic(this.#name)
    this.#servers = new Servers(node, this.#name)
    this.#joined = node.ready({ timeoutMs: Infinity }).catch(() => {})
    void this.#joined.then(() => (this.#hasJoined = true))
  }

  /** The open namespaces of the local server. */
  get namespaces(): Namespace[] {
    return [...this.#receivers.values()].map(({ nsp }) => nsp)
  }

  add(nsp: string, receiver: Receiver, replaces: unknown): void {
    const known = this.#receivers.get(nsp)
    if (known !== undefined && known !== replaces)
      throw badOption('another socket.io server uses this node with the same key: close it, or pass another key')
    this.#open()
    this.#receivers.set(nsp, receiver)
  }

  remove(nsp: string, receiver: Receiver): void {
    if (this.#receivers.get(nsp) !== receiver) return
    this.#receivers.delete(nsp)
    for (const response of this.#responses.values()) if (response.nsp === nsp) response.end()
    this.#closeIfIdle()
  }

  /** @throws {HearsayError} `ERR_TOO_LARGE` or `ERR_NOT_PLAIN` */
  publish(header: TopicHeader, frames?: readonly Frame[]): void {
    this.#publisher.publish(encodeMessage(header, frames)).catch((error: Error) => this.report(error))
  }

  /** Like {@link publish}, but passes errors to `onError` instead of throwing. */
  tryPublish(command: Command, frames?: readonly Frame[]): void {
    try {
      this.publish(command, frames)
    } catch (error) {
      this.report(error as Error)
    }
  }

  /** Sends the queued commands now, unless the last flush was very recent. */
  flush(): void {
    const now = performance.now()
    if (now - this.#flushedAt < FLUSH_INTERVAL_MS) return
    this.#flushedAt = now
    this.#publisher.flush()
  }

  report(error: Error): void {
    safely(() => this.reporter.onError(error))
  }

  /**
   * Publishes a command, and resolves when each server has responded or has stopped. It rejects if one becomes
   * unreachable before that, because it may still have clients.
   *
   * @throws {HearsayError} Throws synchronously, like {@link publish}.
   */
  call(command: Command, frames: readonly Frame[], timeoutMs: number, onFrames: Call['onFrames']): Promise<void> {
    const info = { caller: this.#node.instance, id: ++this.#lastId, timeoutMs }
    const payload = encodeMessage({ ...command, call: info }, frames)
    return new Promise((resolve, reject) => {
      this.#open()
      const settle = (error?: Error): void => {
        if (!this.#calls.delete(info.id)) return
        clearTimeout(timer)
        this.#closeIfIdle()
        if (error === undefined) resolve()
        else reject(error)
      }
      const call: Call = { waiting: undefined, nextParts: new Map(), onFrames, settle }
      const timer = detached(() =>
        setTimeout(() => {
          const names = call.waiting === undefined ? 'the seeds' : [...call.waiting].map(({ name }) => name).join(', ')
          settle(new HearsayError('ERR_TIMEOUT', `timeout reached: no response from ${names} within ${timeoutMs} ms`))
        }, timeoutMs),
      )
      this.#calls.set(info.id, call)
      this.#publisher.publish(payload).then(() => this.#review(call), settle)
      if (this.#hasJoined) this.#expect(call, info, false)
      else void this.#joined.then(() => this.#expect(call, info, true))
    })
  }

  /**
   * Records the members that are expected to respond to a call: every member that might be running a socket.io server.
   */
  #expect(call: Call, info: CallInfo, isLate: boolean): void {
    const waiting = (call.waiting = new Set<Member>())
    for (const member of this.#servers.candidates()) {
      const role = this.#servers.isServer(member)
      if (role === false) continue
      waiting.add(member)
      if (role === true && !isLate) continue
      void Promise.resolve(role).then((isServer) => {
        if (!isServer) waiting.delete(member)
        else if (waiting.has(member) && this.#calls.has(info.id))
          this.publish({ type: 'remind', instance: member.instance as string, call: info })
        return this.#review(call)
      })
    }
    if (isLate) this.#review(call)
  }

  #review(call: Call): void {
    if (this.#node.isClosed) return call.settle(new HearsayError('ERR_CLOSED', 'the node was closed during the call'))
    for (const member of call.waiting ?? []) {
      const isDone = call.nextParts.get(member.instance) === Infinity
      if (!isDone && this.#servers.isUnreachable(member))
        call.error ??= new HearsayError('ERR_MEMBER_LOST', `${member.name} failed before it had responded`)
      if (isDone || !this.#servers.isLive(member)) call.waiting?.delete(member)
    }
    if (call.waiting?.size === 0) call.settle(call.error)
  }

  /** Opens the channel outside the caller's async context, because the channel outlives the request that opens it. */
  #open(): void {
    if (this.#stop === undefined) detached(() => this.#subscribe())
  }

  #subscribe(): void {
    const node = this.#node
    const controller = new AbortController()
    const { signal } = controller
    const options = { signal, [BUILT_IN]: true }
    node.handle(this.#name, (payload, { from }) => this.#onResponse(from, payload), options)
    node
      .topic(this.#name, { includeOwn: false, signal })
      .on('message', (message) => this.#onMessage(message))
      .on('gap', (gap) => this.#onGap(gap))
    void this.#watchMembers(signal)
    this.#announce('open')
    this.#stop = () => {
      this.#announce('close')
      controller.abort()
      this.#servers.forget('all')
    }
  }

  #closeIfIdle(): void {
    if (this.#receivers.size + this.#calls.size + this.#responses.size > 0) return
    this.#stop?.()
    this.#stop = undefined
  }

  /**
   * Announces that this server has opened or closed. Errors are ignored, because they occur only while the node is
   * leaving.
   */
  #announce(type: 'open' | 'close'): void {
    if (this.#node.members().length === 1) return // later members ask, and a leave would wait to deliver it
    this.#publisher.publish(encodeMessage({ type, instance: this.#node.instance })).catch(() => {})
  }

  async #watchMembers(signal: AbortSignal): Promise<void> {
    for await (const { type } of this.#node.events({ signal })) {
      if (!['leave', 'fail', 'update', 'gap'].includes(type)) continue
      this.#servers.forget('gone')
      for (const call of this.#calls.values()) this.#review(call)
    }
    if (!this.#node.isClosed) return
    for (const call of this.#calls.values()) this.#review(call)
    if ([...this.#receivers.values()].some(({ sids }) => sids.size > 0))
      this.report(new HearsayError('ERR_CLOSED', 'the node has closed, so clients miss events: call io.close() first'))
  }

  #onGap(gap: TopicGap): void {
    if (gap.reason === 'lost') this.#servers.forget('all')
    this.reporter.onGap(gap)
  }

  /** Emits a gap for a message that this server cannot decode. */
  onUndecodable(from: string, error: unknown): void {
    this.#onGap({ topic: this.#name, reason: 'undecodable', from, sequence: undefined, missed: 1, error })
  }

  #onMessage({ from, payload }: TopicMessage): void {
    let message: { header: TopicHeader; frames: Frame[] }
    try {
      message = decodeMessage(payload)
    } catch (error) {
      return this.onUndecodable(from, error)
    }
    const { header, frames } = message
    if ('call' in header && this.#responses.size >= MAX_RESPONSES)
      return this.#onGap({ topic: this.#name, reason: 'slow', from, sequence: undefined, missed: 1 })
    if ('nsp' in header) {
      const receiver = this.#receivers.get(header.nsp)
      const response = header.call && this.#respond(from, header.nsp, header.call)
      if (receiver === undefined) response?.end()
      else receiver.onCommand(header, frames, response, from)
    } else if (header.type !== 'remind') this.#onAnnouncement(from, header.instance, header.type === 'open')
    else if (header.instance === this.#node.instance && !this.#responses.has(keyOf(header.call)))
      this.#respond(from, '', header.call).end()
  }

  #onAnnouncement(from: string, instance: string, isOpen: boolean): void {
    this.#servers.onAnnouncement(from, instance, isOpen)
    if (isOpen) return
    for (const call of this.#calls.values()) {
      call.nextParts.set(instance, Infinity)
      this.#review(call)
    }
  }

  #respond(to: string, nsp: string, { caller, id, timeoutMs }: CallInfo): Response {
    const key = keyOf({ caller, id })
    const isWanted = (): boolean => this.#responses.get(key) === response
    const finish = (): void => {
      clearTimeout(timer)
      response.abandon()
      if (isWanted()) this.#responses.delete(key)
      this.#closeIfIdle()
    }
    const response: Response = new Response(
      nsp,
      { caller, id, instance: this.#node.instance },
      async (part, isLast) => {
        const isSent = await this.#servers.send(to, part, isWanted)
        if (isLast || !isSent) finish()
        return isSent
      },
    )
    const timer = setTimeout(finish, Math.min(timeoutMs, MAX_RESPONSE_MS)).unref()
    this.#responses.set(key, response)
    return response
  }

  /**
   * Handles one part of a response. An empty payload is ignored: peers send it only to check whether this node runs a
   * socket.io server.
   */
  #onResponse(from: string, payload: Uint8Array): void {
    if (payload.length === 0) return
    const { header, frames } = decodeMessage<ResponseHeader>(payload)
    const { caller, id, instance, part, isLast, error } = header
    const call = caller === this.#node.instance ? this.#calls.get(id) : undefined
    if (call === undefined || part !== (call.nextParts.get(instance) ?? 0)) return // too late, or a retry
    call.nextParts.set(instance, isLast ? Infinity : part + 1)
    try {
      call.onFrames(frames)
    } catch (cause) {
      return call.settle(
        new HearsayError('ERR_UNDECODABLE', `the response of ${from} is malformed: ${errorMessage(cause)}`),
      )
    }
    if (error === undefined) this.#review(call)
    else call.settle(new HearsayError(error.code as never, `${from} could not respond: ${error.message}`))
  }
}

function keyOf({ caller, id }: CallId): string {
  return `${caller}/${id}`
}
