import { connect, type Socket } from 'node:net'
import { decodeMultiStream, encode } from '@msgpack/msgpack'

/** A member as reported by the Serf agent. */
export interface SerfIpcMember {
  readonly Name: string
  readonly Addr: Uint8Array
  readonly Port: number
  readonly Status: string
  readonly Tags: Readonly<Record<string, string>>
}

/** A record of an event stream or a query. */
export interface SerfIpcRecord {
  readonly Event?: string
  readonly Type?: string
  readonly From?: string
  readonly Name?: string
  readonly Payload?: Uint8Array
  readonly LTime?: number
  readonly Members?: readonly SerfIpcMember[]
}

/** The acks and responses that a query received before its deadline. */
export interface SerfIpcAnswers {
  /** The sorted member names. */
  readonly acks: readonly string[]
  /** The response text by member name. */
  readonly responses: ReadonlyMap<string, string>
}

interface Header {
  readonly Seq: number
  readonly Error: string
}

interface Pending {
  readonly hasBody: boolean
  readonly resolve: (body: unknown) => void
  readonly reject: (error: Error) => void
}

const CLOSED = 'the connection to the agent is closed'

/** A minimal client for the Serf agent's RPC port. */
export class SerfIpc {
  readonly #socket: Socket
  readonly #pending = new Map<number, Pending>()
  readonly #streams = new Map<number, (record: SerfIpcRecord) => void>()
  /** Resolves when the connection has closed. */
  readonly #closed: Promise<void>
  #seq = 0
  #isClosed = false

  private constructor(socket: Socket) {
    this.#socket = socket
    socket.setNoDelay(true)
    this.#closed = this.#read()
  }

  /** Connects without retrying. Rejects if the connection fails. */
  static async open(port: number): Promise<SerfIpc> {
    const socket = connect(port, '127.0.0.1')
    await new Promise<void>((resolve, reject) => {
      socket.once('error', reject)
      socket.once('connect', resolve)
    })
    const ipc = new SerfIpc(socket)
    await ipc.call('handshake', { Version: 1 }, false)
    return ipc
  }

  async members(): Promise<readonly SerfIpcMember[]> {
    const body = (await this.call('members', undefined, true)) as { Members: readonly SerfIpcMember[] }
    return body.Members
  }

  async event(name: string, payload: Uint8Array): Promise<void> {
    await this.call('event', { Name: name, Payload: payload, Coalesce: false }, false)
  }

  async join(address: string): Promise<void> {
    await this.call('join', { Existing: [address], Replay: false }, true)
  }

  async setTags(tags: Readonly<Record<string, string>>): Promise<void> {
    await this.call('tags', { Tags: tags, DeleteTags: [] }, false)
  }

  /** Makes the agent leave. It may exit before it responds. */
  async leave(): Promise<void> {
    await this.call('leave', undefined, false).catch(() => {})
  }

  /** Queries all members, or those whose tags match. */
  async query(
    name: string,
    payload: Uint8Array,
    timeoutMs: number,
    relayFactor = 0,
    tags: Readonly<Record<string, string>> = {},
  ): Promise<SerfIpcAnswers> {
    const acks: string[] = []
    const responses = new Map<string, string>()
    const done = new Promise<void>((resolve) => {
      this.#streams.set(this.#seq + 1, ({ Type, From = '', Payload }) => {
        // The Serf agent may send empty records between closing a query and reporting that it is done.
        if (From === '' && Type !== 'done') return
        if (Type === 'ack') acks.push(From)
        else if (Type === 'response') responses.set(From, Buffer.from(Payload ?? []).toString())
        else if (Type === 'done') resolve()
      })
    })
    const filters = { FilterNodes: [], FilterTags: tags, RequestAck: true, RelayFactor: relayFactor }
    await this.call('query', { ...filters, Timeout: timeoutMs * 1e6, Name: name, Payload: payload }, false)
    await Promise.race([done, this.#closed])
    return { acks: acks.sort(), responses }
  }

  /** Marks a failed member as left. */
  async forceLeave(node: string): Promise<void> {
    await this.call('force-leave', { Node: node, Prune: false }, false)
  }

  /** Lists the keys of all responding members. */
  async listKeys(): Promise<{ readonly NumNodes: number; readonly NumResp: number; readonly NumErr: number }> {
    return (await this.call('list-keys', undefined, true)) as { NumNodes: number; NumResp: number; NumErr: number }
  }

  /** Subscribes to events of a type, such as `user` or `*`. */
  async stream(type: string, onRecord: (record: SerfIpcRecord) => void): Promise<void> {
    this.#streams.set(this.#seq + 1, onRecord)
    await this.call('stream', { Type: type }, false)
  }

  /** Streams log lines at or above a level, one record per line. */
  async monitor(level: string, onRecord: (record: SerfIpcRecord) => void): Promise<void> {
    this.#streams.set(this.#seq + 1, onRecord)
    await this.call('monitor', { LogLevel: level }, false)
  }

  call(command: string, request: unknown, hasBody: boolean): Promise<unknown> {
    if (this.#isClosed) return Promise.reject(new Error(CLOSED))
    const seq = ++this.#seq
    return new Promise((resolve, reject) => {
      this.#pending.set(seq, { hasBody, resolve, reject })
      this.#socket.write(encode({ Command: command, Seq: seq }))
      if (request !== undefined) this.#socket.write(encode(request))
    })
  }

  close(): void {
    this.#socket.destroy()
  }

  async #read(): Promise<void> {
    const objects = decodeMultiStream(this.#socket)
    try {
      for (;;) {
        const next = await objects.next()
        if (next.done === true) break
        const header = next.value as Header
        const pending = this.#pending.get(header.Seq)
        this.#pending.delete(header.Seq)
        if (pending === undefined) {
          this.#streams.get(header.Seq)?.((await objects.next()).value as SerfIpcRecord)
          continue
        }
        const body = pending.hasBody ? (await objects.next()).value : undefined
        if (header.Error === '') pending.resolve(body)
        else pending.reject(new Error(header.Error))
      }
    } catch {
      // the agent has exited
    }
    this.#isClosed = true // later calls would never get a response
    for (const pending of this.#pending.values()) pending.reject(new Error(CLOSED))
  }
}
