import { parseIp } from '../base/ip.ts'
import type { AddressBook } from '../core/address-book.ts'
import type { Channel, Env, PeerId } from '../core/env.ts'
import type { LayerEvent } from '../core/event.ts'
import type { Layer } from '../core/layer.ts'
import type { Message } from '../core/message.ts'
import { EMPTY_DURATION_STATS } from '../node/duration-histogram.ts'
import { LayerEventQueue } from '../node/layer-event-queue.ts'
import type { Runtime, RuntimeListener, Traffic } from '../node/runtime.ts'
import type { SimNode, Simulation } from '../sim/index.ts'

/** The state that a virtual runtime shares with its network. */
export interface VirtualWorld {
  readonly sim: Simulation
  readonly book: AddressBook
  /** Peers by node name. Names act as host names. */
  readonly peers: ReadonlyMap<string, PeerId>
  /** Signals that a promise may have settled, so that its callbacks run before virtual time advances further. */
  requestFlush(): void
  /** Keeps virtual time from advancing until this work, and all work registered before it, has settled. */
  trackExternal<T>(work: Promise<T>): Promise<T>
}

/** Runs a node on the simulator's clock and network. */
export class VirtualRuntime implements Runtime, Layer {
  readonly env: Env
  readonly #world: VirtualWorld
  readonly #events = new LayerEventQueue()
  readonly #counts = { packetsSent: 0, packetsReceived: 0, bytesSent: 0, bytesReceived: 0 }
  #simNode: SimNode | undefined
  #stack: Layer | undefined
  #listener: RuntimeListener | undefined
  #isClosed = false

  constructor(world: VirtualWorld, env: Env) {
    this.#world = world
    this.env = {
      self: env.self,
      packetBudget: env.packetBudget,
      now: () => env.now(),
      random: () => env.random(),
      sizeOf: (message) => env.sizeOf(message),
      send: (to, message, channel) => {
        this.#countSent(message, channel)
        env.send(to, message, channel)
      },
      setTimer: (delayMs, kind, key) => env.setTimer(delayMs, kind, key),
      clearTimer: (timer) => env.clearTimer(timer),
      emit: (event) => env.emit(event),
    }
  }

  get book(): AddressBook {
    return this.#world.book
  }

  /** Links the runtime to its simulated machine. */
  attach(simNode: SimNode): void {
    this.#simNode = simNode
  }

  /** Queues an event that the stack emitted. */
  receive(event: LayerEvent): void {
    this.#events.add(event)
  }

  // Runtime implementation, called by the node

  wallClock(): number {
    return this.#world.sim.now
  }

  start(stack: Layer, listener?: RuntimeListener): void
  start(): void
  start(stack?: Layer, listener?: RuntimeListener): void {
    if (stack === undefined) return // called by the simulation; the node passes its stack later
    this.#stack = stack
    this.#listener = listener
    this.run(() => stack.start())
  }

  run<T>(action: () => T): T {
    const result = action()
    this.#flushEvents()
    return result
  }

  schedule(delayMs: number, action: () => void): () => void {
    let isCanceled = false
    this.#world.sim.at(this.#world.sim.now + delayMs, () => {
      if (isCanceled) return
      action()
      this.#world.requestFlush()
    })
    return () => {
      isCanceled = true
    }
  }

  resolve(host: string, port: number): Promise<readonly PeerId[]> {
    const ip = parseIp(host)
    const peer = ip === undefined ? this.#world.peers.get(host) : this.book.intern(ip, port)
    this.#world.requestFlush()
    if (peer === undefined) return Promise.reject(new Error(`this network has no node named ${host}`))
    return Promise.resolve([peer])
  }

  /** Counts packets and bytes. The counters for sockets, connections and message types stay at zero. */
  traffic(): Traffic {
    const noConnections = { connectionPacketsSent: 0, connectionPacketsReceived: 0 }
    const noStreams = { streamsOpened: 0, streamsAccepted: 0, streamsRejected: 0 }
    const noMessages = { messagesSent: {}, messagesReceived: {} }
    const exchanges = { answered: EMPTY_DURATION_STATS, failed: EMPTY_DURATION_STATS }
    return { ...noConnections, ...noStreams, ...noMessages, ...this.#counts, exchanges, dropped: {}, eventLoopLagMs: 0 }
  }

  /** Simulated connections have unlimited buffers. */
  drained(): Promise<void> {
    this.#world.requestFlush()
    return Promise.resolve()
  }

  setPeerCipher(): void {}

  trackExternal<T>(work: Promise<T>): Promise<T> {
    return this.#world.trackExternal(work)
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#simNode?.crash()
    this.#world.requestFlush()
    return Promise.resolve()
  }

  // Layer implementation, called by the simulation

  onMessage(from: PeerId, message: Message): void {
    this.#counts.packetsReceived++
    this.#counts.bytesReceived += this.env.sizeOf(message)
    this.run(() => this.#stack?.onMessage(from, message))
  }

  onTimer(kind: number, key: number): void {
    this.run(() => this.#stack?.onTimer(kind, key))
  }

  onEvent(event: LayerEvent): void {
    this.run(() => this.#stack?.onEvent(event))
  }

  /** As on real sockets, a stream message counts toward the bytes but is not a packet. */
  #countSent(message: Message, channel: Channel): void {
    if (this.#isClosed) return
    if (channel !== 'stream') this.#counts.packetsSent++
    this.#counts.bytesSent += this.env.sizeOf(message)
  }

  #flushEvents(): void {
    this.#events.flush((event) => {
      this.#world.requestFlush()
      this.#listener?.onEvent(event)
    })
  }
}
