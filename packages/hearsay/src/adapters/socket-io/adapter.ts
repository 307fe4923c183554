import { EventEmitter } from 'events'
import { errorMessage, HearsayError } from 'hearsay-common'
import { bindContext, type Interceptor, interceptListeners, safely } from 'hearsay-common/io'
import { Adapter, type BroadcastOptions } from 'socket.io-adapter'
import type { RunningWork } from '../../node/running-work.ts'
import type { Channel, Receiver } from './channel.ts'
import { trackAcks } from './close-server.ts'
import type { Command, Frame } from './messages.ts'
import { EncodedEvent, type Namespace, type Packet, PacketCodec, type Socket } from './packet-codec.ts'
import type { Response } from './response.ts'

/**
 * The adapter of one namespace. It does not extend socket.io's `ClusterAdapter`, because that class swallows errors,
 * keeps waiting for acknowledgements from failed servers, and sends its own heartbeats.
 */
export class HearsayAdapter extends Adapter implements Receiver {
  declare readonly nsp: Namespace
  readonly #channel: Channel
  readonly #codec: PacketCodec
  readonly #timeoutMs: number
  readonly #track: Interceptor
  #isAwaitingAcks = false

  constructor(nsp: Namespace, channel: Channel, timeoutMs: number, work: RunningWork) {
    super(nsp)
    this.#track = (event, _args, call) => work.track(`a "${event}" listener of socket.io`, call())
    this.#channel = channel
    this.#timeoutMs = timeoutMs
    this.#codec = new PacketCodec(nsp)
    Reflect.set(this, 'encoder', this.#codec) // so that the base class does not encode an event again
    channel.add(nsp.name, this, nsp.adapter)
    interceptListeners(nsp, this.#track)
  }

  /** A new socket joins its own room before `connection` is emitted. From then on, a shutdown waits for its listeners. */
  override addAll(id: string, rooms: Set<string>): Promise<void> | void {
    const socket = this.nsp.sockets.get(id)
    if (socket !== undefined)
      for (const interceptor of [this.#track, trackAcks(socket)]) interceptListeners(socket, interceptor)
    return super.addAll(id, rooms)
  }

  override close(): void {
    this.nsp.server.engine ??= { close() {} } // io.close() calls it next, also on a server without a port
    this.#channel.remove(this.nsp.name, this)
  }

  override broadcast(packet: Packet, options: BroadcastOptions): void {
    if (options.flags?.local === true) return super.broadcast(packet, options)
    const frames = this.#codec.toFrames(packet)
    this.#channel.tryPublish(this.#command('broadcast', options), frames)
    this.#channel.flush()
    super.broadcast(new EncodedEvent(frames, () => packet.data), options)
  }

  /**
   * Broadcasts a packet and collects acknowledgements. Calls `onCount` once for the whole cluster, with the total
   * number of recipients. With one call per server, socket.io would keep waiting for a server that has failed.
   */
  override broadcastWithAck(
    packet: Packet,
    options: BroadcastOptions,
    onCount: (clients: number) => void,
    ack: (value: unknown) => void,
  ): void {
    let count = 0
    const onAck = bindContext((value: unknown): void => {
      count++
      ack(value)
    })
    const frames = options.flags?.local === true ? undefined : this.#codec.toFrames(packet)
    new Promise((resolve) => resolve(frames && this.#call('broadcast', options, frames, onAck))).then(
      () => safely(() => onCount(count)),
      (error: HearsayError) => error.code === 'ERR_TIMEOUT' || this.#channel.report(error), // socket.io has its own timer
    )
    super.broadcastWithAck(packet, options, (clients) => (count += clients), ack)
    this.#isAwaitingAcks = true // socket.io calls serverCount() next
    void Promise.resolve().then(() => (this.#isAwaitingAcks = false))
  }

  override async serverCount(): Promise<number> {
    let count = 1
    if (this.#isAwaitingAcks) this.#isAwaitingAcks = false
    else
      await this.#call('count', undefined, [], () => count++).catch((error: HearsayError) => {
        if (error.code !== 'ERR_MEMBER_LOST') throw error // a failed server is not counted
      })
    return count
  }

  override addSockets(options: BroadcastOptions, targets: string[]): void {
    if (options.flags?.local !== true) this.#channel.tryPublish({ ...this.#command('join', options), targets })
    super.addSockets(options, targets)
  }

  override delSockets(options: BroadcastOptions, targets: string[]): void {
    if (options.flags?.local !== true) this.#channel.tryPublish({ ...this.#command('leave', options), targets })
    super.delSockets(options, targets)
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): void {
    if (options.flags?.local !== true) this.#channel.tryPublish({ ...this.#command('disconnect', options), close })
    super.disconnectSockets(options, close)
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const local = super.fetchSockets(options)
    const remote = [] as unknown[]
    if (options.flags?.local !== true) await this.#call('fetch', options, [], (socket) => remote.push(socket))
    return (await local).concat(remote)
  }

  /** Returns the rooms of all servers, like the method of `@socket.io/redis-adapter`. */
  async allRooms(): Promise<Set<string>> {
    const sockets = (await this.fetchSockets({ rooms: new Set() })) as { rooms: Iterable<string> }[]
    return new Set(sockets.flatMap(({ rooms }) => [...rooms]))
  }

  override serverSideEmit(args: unknown[]): void {
    const ack = args.at(-1)
    if (typeof ack !== 'function') return this.#channel.publish(this.#command('emit'), this.#codec.encodeValue(args))
    const responses: unknown[] = []
    this.#call('emit', undefined, this.#codec.encodeValue(args.slice(0, -1)), (value) => responses.push(value)).then(
      () => safely(() => ack(null, responses)),
      (error: unknown) => safely(() => ack(error, responses)),
    )
  }

  onCommand(command: Command, frames: Frame[], response: Response | undefined, from: string): void {
    const { type, rooms, except, flags = {}, targets = [], close = false } = command
    const options = { rooms: new Set(rooms), except: new Set(except), flags }
    const decode = (): unknown[] | undefined => this.#decode(frames, response, from)
    if (type === 'join') super.addSockets(options, [...targets])
    else if (type === 'leave') super.delSockets(options, [...targets])
    else if (type === 'disconnect') super.disconnectSockets(options, close)
    else if (type === 'emit') this.#onEmit(decode()?.[0], response)
    else if (response !== undefined) {
      if (type === 'fetch') void this.#onFetch(options, response)
      else if (type === 'broadcast') this.#onBroadcastWithAck(decode(), options, response)
      else if (type === 'count') this.#respond(response, true)
    } else if (type === 'broadcast' && (rooms?.some((room) => this.rooms.has(room)) ?? this.sids.size > 0))
      super.broadcast(new EncodedEvent(frames, () => decode() ?? []), options)
  }

  #onEmit(args: unknown, response: Response | undefined): void {
    if (!Array.isArray(args) || args[0] === undefined) return response?.end()
    const ack = response ? [(value: unknown) => this.#respond(response, value)] : []
    // Call the local listeners through `EventEmitter`, because the namespace's own `emit()` would send the event to the
    // clients.
    EventEmitter.prototype.emit.call(this.nsp, args[0], ...args.slice(1), ...ack)
  }

  async #onFetch(options: BroadcastOptions, response: Response): Promise<void> {
    for (const socket of (await super.fetchSockets(options)) as Socket[]) {
      const { sessionStore: _circular, ...handshake } = socket.handshake
      const { id, data } = socket
      const rooms = [...socket.rooms]
      const bare = {
        id,
        handshake: { ...handshake, auth: {} },
        rooms: rooms.filter((room) => typeof room === 'string'),
        data: {},
      }
      const withFields = (rest: object) => () => ({ ...rest, data: this.#encodableFields(data) })
      const choices = [
        () => ({ id, handshake, rooms, data }),
        () => ({ ...bare, data }),
        withFields({ ...bare, handshake }),
        withFields(bare),
        () => bare,
        () => ({ ...bare, rooms: [id] }),
      ]
      response.write(() => this.#encodeFirst(choices, `a part of the data or handshake of socket ${id}`))
    }
    response.end()
  }

  #onBroadcastWithAck(data: unknown[] | undefined, options: BroadcastOptions, response: Response): void {
    if (data === undefined) return
    const packet: Packet = { type: EncodedEvent.TYPE, data }
    let due = 0
    const add = (change: number): void => {
      due += change
      if (due === 0) response.end()
    }
    response.onEnd = () => {
      if (due > 0) for (const socket of this.nsp.sockets.values()) socket.acks?.delete?.(packet.id as number)
    }
    try {
      super.broadcastWithAck(packet, options, add, (value: unknown) => {
        response.write(() => this.#encodeFirst([() => value, () => undefined], "a client's acknowledgement"))
        add(-1)
      })
    } catch (error) {
      // The caller's stack may have had just enough room for a deeply nested value.
      response.end(new HearsayError('ERR_NOT_PLAIN', `the event cannot be sent to clients: ${errorMessage(error)}`))
    }
  }

  /** Returns the fields of a socket's data that can be sent, so that a timer does not hide the user's id beside it. */
  #encodableFields(data: unknown): object {
    const fields = typeof data === 'object' && data !== null && !ArrayBuffer.isView(data) ? Object.entries(data) : []
    const isEncodable = ([, value]: [string, unknown]): boolean => {
      try {
        return this.#codec.encodeValue(value).length > 0
      } catch {
        return false
      }
    }
    return Object.fromEntries(fields.filter(isEncodable))
  }

  /** Encodes the first value that can be encoded. */
  #encodeFirst([create, ...fallbacks]: readonly (() => unknown)[], what: string): Frame[] {
    try {
      return this.#codec.encodeValue(create?.())
    } catch (error) {
      if (fallbacks.length === 0) throw error
      const { code, message } = error as HearsayError
      if (what !== '') this.#channel.report(new HearsayError(code, `${what} is left out of a response: ${message}`))
      return this.#encodeFirst(fallbacks, '')
    }
  }

  #respond(response: Response, value: unknown): void {
    response.write(() => this.#codec.encodeValue(value))
    response.end()
  }

  /** Decodes a packet and returns its data. A malformed packet is reported as a gap. */
  #decode(frames: Frame[], response: Response | undefined, from: string): unknown[] | undefined {
    try {
      const [data] = this.#codec.decode(frames)
      if (data === undefined) throw new TypeError('the packet is incomplete')
      return data
    } catch (error) {
      response?.end(new HearsayError('ERR_UNDECODABLE', `use one parser on all servers: ${errorMessage(error)}`))
      this.#channel.onUndecodable(from, error)
      return undefined
    }
  }

  #call(
    type: Command['type'],
    options: BroadcastOptions | undefined,
    frames: readonly Frame[],
    onValue: (value: unknown) => void,
  ): Promise<void> {
    return this.#channel.call(
      this.#command(type, options),
      frames,
      options?.flags?.timeout ?? this.#timeoutMs,
      (part) => {
        for (const [value] of this.#codec.decode(part)) onValue(value)
      },
    )
  }

  #command(type: Command['type'], options?: BroadcastOptions): Command {
    const [rooms, except] = [options?.rooms, options?.except].map((set) => (set?.size ? [...set] : undefined))
    return { type, nsp: this.nsp.name, rooms, except, flags: options?.flags }
  }
}
