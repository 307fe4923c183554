import { getHeapStatistics } from 'node:v8'
import { Rng } from 'hearsay-common'
import { detached, type FileSystem } from 'hearsay-common/io'
import { NODE_FILES, performance, setImmediate, setTimeout, type Timeout, wallClock } from 'hearsay-common/node'
import type { TimerId } from '../core/env.ts'
import type { ClosableStorage, HostCrypto, Lock, NodeHost, TimerTarget } from '../host/host.ts'
import type { Network } from '../host/network.ts'
import type { SeedSource } from '../host/seed-source.ts'
import { SharedFolders } from '../plugin-api/shared-folder.ts'
import { parseSeedSource } from './discovery/parse-seed.ts'
import { NodeCrypto } from './node-crypto.ts'
import type { SocketSettings } from './options.ts'
import { FilteredNetwork, type PacketFilter } from './packet-filter.ts'
import { SocketNetwork } from './socket-network.ts'
import { isEphemeral } from './storage/ephemeral.ts'
import { isLocked, tryLock } from './storage/folder-lock.ts'
import { LmdbStorage } from './storage/lmdb-storage.ts'
import { MAX_DELAY_MS, TimerDriver } from './timer-driver.ts'

/** Freeing a smaller buffer costs more than it saves. */
const MIN_FREED_BYTES = 8192

/**
 * Runs a node on Node.js, with real sockets, timers and files. Socket, timer and file callbacks do not inherit the
 * caller's asynchronous context.
 */
export class SocketHost implements NodeHost {
  readonly network: Network
  readonly isAddressNew: boolean
  readonly crypto: HostCrypto = new NodeCrypto()
  readonly files: FileSystem
  readonly maxHeapBytes: number = oldSpaceBytes()
  readonly #sockets: SocketNetwork
  readonly #driver: TimerDriver
  readonly #rng = new Rng(Buffer.from(this.crypto.randomBytes(6)).readUIntBE(0, 6))
  readonly #timers = new Set<Timeout>()
  readonly #sharedFolders: SharedFolders
  readonly #guard: (path: string) => void
  #isClosed = false

  private constructor(
    settings: SocketSettings,
    sockets: SocketNetwork,
    driver: TimerDriver,
    filter: PacketFilter | undefined,
  ) {
    this.isAddressNew = settings.isAddressNew ?? settings.bind.port === 0
    this.#guard = settings.guardPath ?? (() => {})
    this.files = settings.guardPath === undefined ? NODE_FILES : guardedFiles(settings.guardPath)
    this.#sharedFolders = new SharedFolders(this, settings.maxWorkers ?? settings.portCount)
    this.#sockets = sockets
    this.#driver = driver
    this.network = filter === undefined ? sockets : new FilteredNetwork(sockets, filter, this)
  }

  /**
   * Binds the sockets.
   *
   * @param timeoutMs - The deadline for an inbound TLS handshake.
   * @throws {HearsayError} `ERR_PORT_IN_USE`, `ERR_BAD_ADDRESS` or `ERR_BAD_CERTIFICATE`.
   */
  static async open(settings: SocketSettings, timeoutMs: number, filter?: PacketFilter): Promise<SocketHost> {
    const driver = new TimerDriver()
    return new SocketHost(settings, await SocketNetwork.open(settings, timeoutMs, driver), driver, filter)
  }

  get lagMs(): number {
    return this.#driver.lagMs
  }

  start(target: TimerTarget): void {
    this.#driver.start(target)
  }

  wallClock(): number {
    return wallClock()
  }

  now(): number {
    return this.#driver.now()
  }

  elapsed(): number {
    return performance.now()
  }

  reportLag(): void {
    this.#driver.reportLag()
  }

  random(): number {
    return this.#rng.next()
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    return this.#driver.setTimer(delayMs, kind, key)
  }

  clearTimer(timer: TimerId): void {
    this.#driver.clearTimer(timer)
  }

  schedule(delayMs: number, action: () => void): () => void {
    if (this.#isClosed) return () => {}
    const fire = (): void => {
      this.#timers.delete(timer)
      this.#driver.handleInput(action)
    }
    const timer = detached(() => setTimeout(fire, Math.min(MAX_DELAY_MS, Math.max(0, delayMs))))
    this.#timers.add(timer)
    return () => {
      this.#timers.delete(timer)
      timer.close()
    }
  }

  defer(action: () => void): void {
    detached(() => setImmediate(() => this.#driver.handleInput(action)))
  }

  afterCallback(action: () => void): void {
    this.#driver.afterCallback(action)
  }

  free({ buffer, length }: Uint8Array): void {
    if (length >= MIN_FREED_BYTES && length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0)
  }

  track<T>(work: Promise<T>): Promise<T> {
    return work
  }

  async openStorage(path: string, onFailure: (error: Error) => void, isReplica = false): Promise<ClosableStorage> {
    this.#guard(path)
    return detached(() =>
      isReplica ? this.#sharedFolders.open(path, onFailure) : LmdbStorage.open(path, { onFailure }),
    )
  }

  async tryLock(folder: string): Promise<Lock | undefined> {
    this.#guard(folder)
    return detached(() => tryLock(folder))
  }

  async isLocked(folder: string): Promise<boolean> {
    this.#guard(folder)
    return isLocked(folder)
  }

  isEphemeral(folder: string): Promise<boolean> {
    return isEphemeral(folder)
  }

  notify(message: string): void {
    process.stderr.write(`hearsay: ${message}\n`)
  }

  seedSource(seed: string, defaultPort: number): SeedSource | undefined {
    return parseSeedSource(seed, defaultPort)
  }

  stop(): Promise<void> {
    this.#driver.close()
    return this.#sockets.close()
  }

  close(): void {
    this.#isClosed = true
    for (const timer of this.#timers) timer.close()
    this.#timers.clear()
  }
}

function guardedFiles(guard: (path: string) => void): FileSystem {
  const checked = (path: string): string => (guard(path), path)
  return {
    ...NODE_FILES,
    open: async (path, flags) => NODE_FILES.open(checked(path), flags),
    rename: async (from, to) => NODE_FILES.rename(checked(from), checked(to)),
    remove: async (path) => NODE_FILES.remove(checked(path)),
    createFolder: async (path) => NODE_FILES.createFolder(checked(path)),
    list: async (path) => NODE_FILES.list(checked(path)),
    listSync: (path) => NODE_FILES.listSync(checked(path)),
    readFileSync: (path) => NODE_FILES.readFileSync(checked(path)),
  }
}

/**
 * Estimates the limit of V8's old generation, in bytes. V8 reports only the combined limit of the old and young
 * generations. By default that is close enough, because the young generation gets at most a tenth. With a small
 * `--max-old-space-size`, the young generation can make up most of the limit, so the flags are read too.
 */
function oldSpaceBytes(): number {
  const flags = `${process.env['NODE_OPTIONS'] ?? ''} ${process.execArgv.join(' ')}`.replaceAll('_', '-')
  const bytesOf = (space: string): number =>
    2 ** 20 * Number([...flags.matchAll(new RegExp(`--max-${space}-space-size=(\\d+)`, 'g'))].at(-1)?.[1] ?? 0)
  const { heap_size_limit: limit } = getHeapStatistics()
  return Math.min(bytesOf('old') || limit, limit - 3 * bytesOf('semi'))
}
