import { decodeUtf8, Fifo, HearsayError, TimerHeap } from 'hearsay-common'
import type { FileSystem } from 'hearsay-common/io'
import type { AddressBook } from '../core/address-book.ts'
import type { Env, PeerId, TimerId } from '../core/env.ts'
import type { LagEvent, LayerEvent } from '../core/event.ts'
import { InvariantViolation } from '../core/invariant.ts'
import type { Layer } from '../core/layer.ts'
import { parseAddressLines, type SeedSource } from '../host/seed-source.ts'
import type { ClosableStorage, Lock, HostCrypto, NodeHost, TimerTarget } from '../host/host.ts'
import type { Network, NetworkListener, Socket, SocketListener } from '../host/network.ts'
import { SharedFolders } from '../plugin-api/shared-folder.ts'
import type { Simulation } from '../sim/index.ts'
import type { DiskMount } from './memory-disk.ts'
import { VirtualCrypto } from './virtual-crypto.ts'
import { type Datagram, datagram, type VirtualMachine, type VirtualWorld } from './virtual-machine.ts'
import { type TcpProcess, VirtualSocket } from './virtual-tcp.ts'

/**
 * If a timer fires more than this many milliseconds late, the event loop counts as blocked. Nodes outside the virtual
 * network use the same rule.
 */
const LAG_THRESHOLD_MS = 50
/** As in libuv, one turn of the event loop reads at most this many datagrams before it runs timers again. */
const MAX_INPUTS_PER_TURN = 32
/**
 * The virtual time that one turn of the event loop takes. If it were 0, an endless chain of deferred actions would stop
 * virtual time.
 */
const TURN_MS = 0.01
/** The minimum delay of `setTimeout` on Node.js. */
const MIN_DELAY_MS = 1
/** The default of `portCount` on a real host with a data directory. */
const MAX_WORKERS = 64
const MAX_DELAY_MS = 0x7fffffff
/** The tolerance for floating-point error when times are compared: half a simulator tick. */
const EPSILON_MS = 0.0005

/**
 * One process on a virtual machine. It acts as the node's host and network, and runs as a layer in the simulator.
 *
 * Its event loop behaves like that of Node.js. While a handler blocks the loop, input and timers are delayed. The
 * handler's own output is delayed too.
 */
export class VirtualHost implements NodeHost, Network, TcpProcess {
  readonly machine: VirtualMachine
  readonly hasDatagrams: boolean
  readonly isAddressNew: boolean
  readonly certificateExpiresAt: undefined = undefined
  readonly crypto: HostCrypto
  readonly sockets: Set<VirtualSocket> = new Set()
  /** The simulator's view of this process. */
  readonly layer: Layer<Datagram> = {
    start: () => {},
    onMessage: (from, { bytes }) => this.#onDatagram(from, bytes),
    onTimer: () => this.#onSimTimer(),
    onEvent: (event) => this.#onResumed((event as LagEvent).ms),
  }
  readonly #world: VirtualWorld
  readonly #sim: Simulation
  readonly #env: Env
  readonly #mount: DiskMount
  #target: TimerTarget | undefined
  /** Unlike the target, this remains after `stop()`, because callbacks still run while a node closes. */
  #onError: TimerTarget['onError'] | undefined
  #listener: NetworkListener | undefined
  #isRunning = true
  #hasStopped = false
  #wasKilled = false

  /** The pending protocol timers. Only the earliest is scheduled in the simulator. */
  readonly #timers = new TimerHeap()
  #simTimer: TimerId = 0
  #armedAt = Number.POSITIVE_INFINITY
  #isFiring = false

  /** Handlers keep the CPU busy until this virtual time. */
  #busyUntil = 0
  #isBlocked = false
  /** The input that arrived while the process was blocked. */
  readonly #backlog = new Fifo<() => void>()
  /**
   * The offset that `now` subtracts from the clock. The offset grows when the process is blocked, and shrinks on
   * `fastForward()`.
   */
  #skippedMs = 0
  #unreportedMs = 0
  /**
   * The time skipped by `fastForward()`. The simulator treats a skip as a pause, so this time is subtracted from the
   * next lag report.
   */
  #excusedMs = 0
  #peakLagMs = 0
  #lastNow = 0
  #isInCallback = false
  readonly maxHeapBytes: number = 4 * 2 ** 30
  /** As on a real host, the processes of a data directory can share their `durable` folders. */
  readonly #sharedFolders: SharedFolders | undefined
  readonly #afterCallback = new Fifo<() => void>()

  constructor(
    world: VirtualWorld,
    machine: VirtualMachine,
    env: Env,
    hasDatagrams: boolean,
    isAddressNew: boolean,
    hasDataDir: boolean,
  ) {
    this.isAddressNew = isAddressNew
    this.#world = world
    this.#sim = world.sim
    this.machine = machine
    this.#env = env
    this.hasDatagrams = hasDatagrams
    this.crypto = new VirtualCrypto(() => env.random())
    this.#mount = machine.disk.mount()
    this.#sharedFolders = hasDataDir ? new SharedFolders(this.#mount, MAX_WORKERS) : undefined
  }

  /** False once the process has exited or has been killed. */
  get isRunning(): boolean {
    return this.#isRunning
  }

  /** Whether the process ended before the node had begun to close. */
  get wasKilled(): boolean {
    return this.#wasKilled
  }

  /** Blocks the process for `ms` milliseconds, as a slow handler would. */
  block(ms: number): void {
    const before = this.now()
    this.#busyUntil = this.elapsed() + ms
    const dueAt = this.#timers.nextAt()
    if (before + ms - dueAt > LAG_THRESHOLD_MS) {
      const lostMs = before + ms - Math.max(dueAt, before)
      this.#skippedMs += lostMs
      this.#unreportedMs += lostMs
    }
    if (this.#isBlocked) return
    this.#isBlocked = true
    this.#wakeAfter(ms, () => this.#unblock())
  }

  /**
   * Resumes a process after `fastForward()` has skipped `ms` milliseconds. Advances the process's clock by that amount.
   */
  resumeAfterSkip(ms: number): void {
    this.#skippedMs -= ms
    this.#excusedMs += ms
    this.machine.simNode.resume()
    this.#arm()
  }

  /** Reports an event to the simulator's trace, listeners, invariants and fault triggers. */
  emit(event: LayerEvent): void {
    this.#env.emit(event)
  }

  /** Releases the process's resources, as the operating system does on exit. */
  onExit(): void {
    this.#isRunning = false
    this.#wasKilled = !this.#hasStopped
    this.#onError = undefined // releases the node
    this.#stopListening()
    this.#backlog.clear()
    this.#mount.unmount()
    for (const socket of this.sockets) {
      if (this.machine.isOn) socket.reset()
      else socket.vanish()
    }
  }

  // NodeHost

  get network(): Network {
    return this
  }

  get files(): FileSystem {
    return this.#mount.files
  }

  get lagMs(): number {
    return this.#peakLagMs
  }

  wallClock(): number {
    return this.machine.wallClock() + this.#blockedMs
  }

  now(): number {
    this.#lastNow = Math.max(this.#lastNow, this.#env.now() + this.#blockedMs - this.#skippedMs)
    return this.#lastNow
  }

  elapsed(): number {
    return Math.max(this.#sim.now, this.#busyUntil)
  }

  reportLag(): void {
    if (this.#unreportedMs > 0) this.#onLag(this.#unreportedMs)
  }

  random(): number {
    return this.#env.random()
  }

  schedule(delayMs: number, action: () => void): () => void {
    let isCanceled = false
    const run = (): void => {
      if (!isCanceled) action()
    }
    const cappedMs = delayMs >= MIN_DELAY_MS ? Math.min(delayMs, MAX_DELAY_MS) : MIN_DELAY_MS
    const cancel = this.#wakeAfter(this.#blockedMs + cappedMs, () => this.#handle(run))
    return () => {
      isCanceled = true
      cancel()
    }
  }

  defer(action: () => void): void {
    this.#wakeAfter(this.#blockedMs + TURN_MS, () => this.#handle(action))
  }

  afterCallback(action: () => void): void {
    this.#afterCallback.push(action)
    if (this.#isInCallback || this.#afterCallback.length > 1) return
    // The caller is the test's own code. It may await before time advances, or be a callback of another node or timer.
    const finish = (): void => this.#call(() => {})
    this.#sim.at(this.#sim.now, finish)
    void Promise.resolve().then(finish)
  }

  track<T>(work: Promise<T>): Promise<T> {
    return this.#world.track(work)
  }

  openStorage(path: string, onFailure: (error: Error) => void, isReplica = false): Promise<ClosableStorage> {
    if (isReplica && this.#sharedFolders !== undefined) return this.#sharedFolders.open(path, onFailure)
    return this.#mount.openStorage(path, onFailure)
  }

  tryLock(folder: string): Promise<Lock | undefined> {
    return this.#mount.tryLock(folder)
  }

  isLocked(folder: string): Promise<boolean> {
    return this.#mount.isLocked(folder)
  }

  isEphemeral(): Promise<boolean> {
    return Promise.resolve(this.machine.disk.isEphemeral)
  }

  notify(): void {}

  start(target: TimerTarget): void {
    this.#target = target
    this.#onError = (error) => target.onError(error)
    this.#arm()
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    const dueAt = this.now() + Math.max(0, delayMs)
    const timer = this.#timers.schedule(dueAt, kind, key)
    if (dueAt < this.#armedAt && !this.#isFiring) this.#arm()
    return timer
  }

  clearTimer(timer: TimerId): void {
    this.#timers.cancel(timer)
  }

  seedSource(seed: string, defaultPort: number): SeedSource | undefined {
    if (!/^(?:srv|mdns|file|exec):(?!\d+$)/.test(seed)) return undefined
    if (!seed.startsWith('file:'))
      throw new HearsayError('ERR_UNSUPPORTED', `a virtual network cannot look up "${seed}"; join a node by its name`)
    const read = (): string => decodeUtf8(this.files.readFileSync(seed.slice('file:'.length)))
    return { text: seed, find: () => new Promise((resolve) => resolve(parseAddressLines(read(), defaultPort))) }
  }

  stop(): Promise<void> {
    this.#hasStopped = true
    this.#stopListening()
    for (const socket of this.sockets) socket.destroy()
    return Promise.resolve()
  }

  close(): void {
    if (this.#isRunning) this.machine.simNode.crash()
  }

  // Network

  get book(): AddressBook {
    return this.#world.book
  }

  get self(): PeerId {
    return this.machine.address
  }

  get port(): number {
    return this.book.addressOf(this.self).port
  }

  listen(listener: NetworkListener): void {
    if (!this.#isRunning) return
    this.#listener = listener
    this.machine.listening = this
  }

  send(bytes: Uint8Array, to: PeerId): void {
    if (this.#hasStopped) return
    const peer = this.#world.machineAt(to)?.simNode.peer
    if (peer === undefined || bytes.length > this.#world.maxDatagramBytes) {
      const { counters } = this.#sim.world
      counters.datagramsSent++
      counters.datagramsLost++
      counters.datagramBytes += bytes.length
    } else if (this.#isBlocked) this.#sim.at(this.#busyUntil, () => this.#env.send(peer, datagram(bytes), 'datagram'))
    else this.#env.send(peer, datagram(bytes), 'datagram')
  }

  connect(to: PeerId, listener: SocketListener): Socket {
    const machine = this.#world.machineAt(to)
    const target = machine?.address === to && !this.#hasStopped ? machine : undefined
    return VirtualSocket.connect(this.#world.tcp, this.machine, target, this, listener)
  }

  resolve(host: string, port: number): Promise<readonly PeerId[]> {
    const peer = this.book.internText(host, port) ?? this.#world.hostNames.get(host)?.address
    if (peer !== undefined) return Promise.resolve([peer])
    return Promise.reject(Object.assign(new Error(`this network has no node named ${host}`), { code: 'ENOTFOUND' }))
  }

  // TcpProcess

  input(action: () => void): void {
    this.#sim.input(this.machine.simNode, () => this.#handle(action))
  }

  output(action: () => void): void {
    if (!this.#isRunning) return
    if (this.machine.simNode.isHeld) this.input(action)
    else if (this.#isBlocked) this.#sim.at(this.#busyUntil, action)
    else action()
  }

  accept(socket: VirtualSocket): SocketListener | undefined {
    const { ip } = this.book.addressOf((this.#world.machines[socket.remote.simNode.index] as VirtualMachine).source)
    return this.#listener?.onSocket(socket, ip, 32_768 + (this.random() & 0x3fff))
  }

  // The event loop

  /** How much longer the process stays blocked, in milliseconds. 0 if it is not blocked. */
  get #blockedMs(): number {
    return this.#isBlocked ? Math.max(0, this.#busyUntil - this.#sim.now) : 0
  }

  #stopListening(): void {
    this.#target = undefined
    this.#listener = undefined
    if (this.machine.listening === this) this.machine.listening = undefined
  }

  /** Calls `action` after a delay. If the process is paused at that time, the call waits until the process resumes. */
  #wakeAfter(delayMs: number, action: () => void): () => void {
    const { simNode } = this.machine
    return this.#sim.after(delayMs, () => {
      if (simNode.state === 'paused' || simNode.isWaking) this.#sim.input(simNode, action)
      else action()
    })
  }

  #onDatagram(from: number, bytes: Uint8Array): void {
    const { source } = this.#world.machines[from] as VirtualMachine
    if (!this.hasDatagrams || (this.#isBlocked && this.#backlog.length >= this.#sim.network.receiveBuffer)) {
      this.#sim.world.counters.datagramsDropped++
    } else this.#handle(() => this.#listener?.onDatagram(bytes, source))
  }

  #onSimTimer(): void {
    this.#armedAt = Number.POSITIVE_INFINITY
    if (!this.#isBlocked) this.#fireTimers()
  }

  #onResumed(pausedMs: number): void {
    const lagMs = pausedMs - this.#excusedMs
    this.#excusedMs = 0
    this.#onLag(lagMs)
  }

  #onLag(ms: number): void {
    if (ms <= LAG_THRESHOLD_MS && this.#unreportedMs === 0) return
    this.#unreportedMs = 0
    this.#peakLagMs = Math.max(ms, this.#peakLagMs)
    this.#call(() => this.#target?.onLag(ms))
  }

  #handle(action: () => void): void {
    if (!this.#isRunning) return
    if (this.#isBlocked) this.#backlog.push(action)
    else this.#call(action)
  }

  #call(action: () => void): void {
    this.#isInCallback = true
    try {
      action()
      while (this.#afterCallback.length > 0) this.#afterCallback.shift()?.()
      if (this.#world.checksInvariants) this.#target?.checkInvariants?.()
    } catch (error) {
      if (!(error instanceof InvariantViolation) || this.#onError === undefined) throw error
      this.#onError(error)
    } finally {
      this.#isInCallback = false
    }
  }

  /** Waits until the process is no longer blocked, and then runs one turn of its event loop. */
  #unblock(): void {
    if (!this.#isRunning) return
    if (this.#blockedMs > EPSILON_MS) return void this.#wakeAfter(this.#blockedMs, () => this.#unblock())
    this.#isBlocked = false
    const hasLag = this.#unreportedMs > 0
    if (hasLag) this.#onLag(this.#unreportedMs)
    const count = hasLag ? this.#backlog.length : Math.min(this.#backlog.length, MAX_INPUTS_PER_TURN)
    for (let i = 0; i < count && this.#isRunning; i++) this.#call(this.#backlog.shift() as () => void)
    this.#fireTimers()
    if (this.#backlog.length > 0) this.block(TURN_MS)
  }

  #fireTimers(): void {
    const limit = this.now() + 2 * EPSILON_MS
    this.#peakLagMs *= 0.9
    this.#isFiring = true
    try {
      while (this.#target !== undefined) {
        const timer = this.#timers.pop(limit)
        if (timer === undefined) break
        this.#call(() => this.#target?.onTimer(timer.kind, timer.key))
      }
    } finally {
      this.#isFiring = false
      this.#arm()
    }
  }

  #arm(): void {
    if (this.#armedAt !== Number.POSITIVE_INFINITY) this.#env.clearTimer(this.#simTimer)
    this.#armedAt = this.#target === undefined ? Number.POSITIVE_INFINITY : this.#timers.nextAt()
    if (this.#armedAt === Number.POSITIVE_INFINITY) return
    this.#simTimer = this.#env.setTimer(this.#armedAt - this.now() + this.#blockedMs, 0, 0)
  }
}
