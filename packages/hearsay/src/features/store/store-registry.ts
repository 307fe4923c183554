import {
  badOption,
  checkName,
  errorMessage,
  HearsayError,
  isVisitor,
  MAX_DESCRIBED,
  type NodeWarning,
  VISITOR_METHODS,
} from 'hearsay-common'
import { forkSignal, Waiters } from 'hearsay-common/io'
import type { RecordStorage } from '../../core/record-storage.ts'
import type { ClosableStorage } from '../../host/host.ts'
import type { Drain } from '../../node/leave.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { nameOf } from '../../plugin-api/context.ts'
import { type DiskMonitor, diskMonitor } from '../../plugin-api/disk-monitor.ts'
import { openedWith, reuse, handleContext, subjectOf } from '../../plugin-api/handle.ts'
import { missingFindings } from '../../plugin-api/ready.ts'
import { defaultFolder, namedFolder } from '../../plugin-api/replica-folder.ts'
import { ReserveFile } from '../../plugin-api/reserve-file.ts'
import { storedCopies } from '../../plugin-api/stored-copies/index.ts'
import { runInTurns } from '../../plugin-api/turn.ts'
import { rendezvous } from '../../replication/rendezvous/index.ts'
import type { Finding } from '../../transport/ports.ts'
import { partition } from '../partition/index.ts'
import { rpc } from '../rpc/index.ts'
import { type AnyOpenStore, OpenStore, type StoreServices } from './open-store.ts'
import { STORE_PROTOCOL } from './protocol/protocol.ts'
import { MAX_TOMBSTONE_MS } from './protocol/replica/options.ts'
import { RecordSignatures } from './protocol/replica/record-signatures.ts'
import type { VerifiedStorage } from './protocol/replica/record-table.ts'
import { StorageMac } from './protocol/replica/storage-mac.ts'
import { StoreMultiplexer } from './protocol/store-multiplexer.ts'
import { ReplicatedStore } from './replicated-store.ts'
import type { OpenStoreOptions, StoreInfo } from './store-api.ts'
import { StoreHealing } from './store-healing.ts'
import { claimStorage } from './store-identity.ts'
import { storeInfo } from './store-info.ts'
import {
  adoptedWarning,
  clockWarning,
  incompleteFinding,
  quarantineFinding,
  quarantineWarning,
  rejectedWarning,
  settingsFinding,
  untrustedFinding,
  unverifiedWarning,
} from './store-reports.ts'
import { verifyStorage } from './strict-records.ts'
import { type ValidatedStoreOptions, validateStoreOptions } from './validate-options.ts'

/** The application's storages on which a store has been opened. */
const OPENED_STORAGES = new WeakSet<RecordStorage>()

/** After a store rejects a record from an untrusted writer, it keeps reporting a finding for this long. */
const UNTRUSTED_FINDING_MS = 60_000

/** Opens, tracks and closes the stores of one node. */
export class StoreRegistry {
  readonly #context: PluginContext
  readonly #services: StoreServices
  readonly #disk: DiskMonitor
  /** The open stores, and the closed stores that are still sending their records to peers. */
  readonly #stores = new Map<string, AnyOpenStore>()
  readonly #handles = new WeakMap<object, object>()
  readonly #opening = new Map<string, Promise<void>>()
  /** The steps in progress of the stores that are opening, by store name. */
  readonly #openingSteps = new Map<string, Waiters>()
  /** For each store, the last time that it rejected a record from an untrusted writer. */
  readonly #untrustedAt = new Map<string, number>()
  #hasJoined = false
  /** The first stage of leaving: `leave()` was called, but running handlers can still open stores. */
  #willLeave = false
  /** The second stage of leaving, in which no store can be opened. */
  #isLeaving = false

  constructor(context: PluginContext) {
    const detector = context.use(partition())
    const discovery = context.use(rendezvous())
    const instance = Number.parseInt(context.node.instance, 16)
    const ports = {
      rendezvous: discovery.layer,
      instance,
      hasJoined: () => this.#hasJoined,
      isVisitor: isVisitor(context.node.name),
    }
    const mounted = context.mount(
      STORE_PROTOCOL,
      (env, members) => {
        const incompatible = (): string[] => [...members.incompatible, ...discovery.peers.incompatible]
        return new StoreMultiplexer(env, { ...ports, members, incompatible })
      },
      {
        listensTo: [discovery],
      },
    )
    const warn = (store: string, warning: NodeWarning): void => handleContext(context, 'store', store).warn(warning)
    this.#context = context
    this.#disk = context.use(diskMonitor())
    this.#services = { context, multiplexer: mounted.layer, detector, storedCopies: context.use(storedCopies) }
    mounted.on('store-rejected', (event) => {
      if (event.signature === 'untrusted') this.#untrustedAt.set(event.store, context.host.now())
      if (event.signature === 'invalid')
        context.trust?.reportForgery(context.membership.nameOf(event.from), 'store record')
      else warn(event.store, rejectedWarning(context, event.store, event))
    })
    mounted.on('store-quarantined', (event) => context.warn(quarantineWarning(event.store, event)))
    mounted.on('store-clock-skew', (event) => context.warn(clockWarning(context, event)))
    mounted.on('store-incomplete', ({ store }) => {
      const { code, message, advice } = incompleteFinding(store)
      warn(store, { code, message: `${message}. ${advice}` })
    })
    mounted.on('store-settings', ({ store, peer, difference }) => {
      const { code, message, advice } = settingsFinding(store, nameOf(context, peer), difference)
      warn(store, { code, message: `${message}. ${advice}`, peer: context.membership.addressOf(peer) })
    })
    mounted.on('member-gone', () => this.#open().forEach(({ siblings }) => siblings.onMemberGone()))
    detector.partition?.healWith(new StoreHealing(context, () => this.#open().map(({ multiplexed }) => multiplexed)))
    context.diagnose(() => this.#open().flatMap((store) => this.#findingsOf(store)))
    context.hook('start', () => void context.joined.then(() => this.#onJoined()))
    context.hook(
      'start',
      () => void context.use(rpc()).handle(VISITOR_METHODS.stores, (only) => this.#describe(only), { codec: 'text' }),
    )
    // A copy on a node that is about to go must not count toward a peer's `replicas`.
    context.hook('leaving', () => {
      this.#willLeave = true
      for (const { multiplexed } of this.#open()) multiplexed.replica.leave()
    })
    context.hook('drain', (drain) => this.#drain(drain))
    context.hook('closing', () => {
      for (const waiters of this.#openingSteps.values())
        waiters.close(new HearsayError('ERR_CLOSED', 'the node was closed'))
    })
    context.hook('close', async () => void (await Promise.all([...this.#stores.values()].map((s) => s.release()))))
  }

  /** Implements `node.store`. */
  async open<T>(name: string, options: OpenStoreOptions<T>): Promise<ReplicatedStore<T>> {
    this.#assertMayOpen(name, undefined)
    let checked = validateStoreOptions(name, options, this.#services.detector.partition)
    if (this.#context.trust !== undefined && options.tombstoneMs === undefined)
      checked = { ...checked, settings: { ...checked.settings, tombstoneMs: MAX_TOMBSTONE_MS } }
    while (this.#opening.has(name)) await this.#opening.get(name)
    const previous = this.#stores.get(name)
    if (previous?.isClosed === false) return reuse('store', this.#handles.get(previous) as ReplicatedStore<T>, options)
    let onOpened = (): void => {}
    this.#opening.set(name, new Promise((resolve) => (onOpened = resolve)))
    try {
      await previous?.released
      const { durable } = options
      const named = typeof durable === 'string' ? namedFolder(this.#context, durable) : undefined
      const folder = durable === undefined ? defaultFolder(this.#context, 'stores', name) : named
      const opened = folder && (await folder.open((error) => this.#onFailure(name, folder.path, error)))
      const storage = typeof durable === 'object' ? durable : opened
      return openedWith(await this.#register(name, checked, storage, folder?.path), options)
    } finally {
      this.#opening.delete(name)
      onOpened()
    }
  }

  /** Returns the status of every open store. */
  info(): StoreInfo[] {
    return this.#open().map(({ multiplexed, mayWrite }) => ({
      ...this.#context.run(() => storeInfo(multiplexed, (peer) => nameOf(this.#context, peer))),
      mayWrite,
    }))
  }

  /** Implements `node.acceptDataLoss`. */
  async acceptDataLoss(name: string): Promise<void> {
    this.#context.assertOpen()
    checkName('store', name)
    const store = this.#stores.get(name)
    if (store?.isClosed !== false) throw badOption(`${subjectOf('store', name)} is not open on this node`)
    await store.markComplete()
  }

  /** @param only - The name of a store, or empty for all. */
  #describe(only: string): string {
    const stores = this.#open().filter(({ name }) => only === '' || name === only)
    return JSON.stringify(stores.slice(0, MAX_DESCRIBED).map((store) => store.describe()))
  }

  #open(): AnyOpenStore[] {
    return [...this.#stores.values()].filter(({ isClosed }) => !isClosed)
  }

  /**
   * Registers a store once its storage is open. Fails if the node closed or the signal aborted while the storage was
   * opening.
   */
  async #register<T>(
    name: string,
    options: ValidatedStoreOptions<T>,
    storage: ClosableStorage | undefined,
    folder: string | undefined,
  ): Promise<ReplicatedStore<T>> {
    try {
      this.#assertMayOpen(name, options.signal)
      if (storage !== undefined)
        claimStorage(storage, name, folder === undefined ? 'the storage' : `the folder ${folder}`)
      if (storage !== undefined && storage.close === undefined)
        await this.#flushIfReopened(name, storage, options.signal)
      const { trust, node, host } = this.#context
      const file = folder === undefined ? undefined : new ReserveFile(host.files, storage?.copy?.folder ?? folder)
      const reserve = file && { file, records: await this.#whileOpening(name, () => file.load(), options.signal) }
      const signatures = trust && new RecordSignatures(trust, name, node.name)
      const mac = trust && storage && new StorageMac(trust, trust.localSecret(`store ${name}`))
      const verified =
        signatures && mac && (await this.#verify(name, verifyStorage(storage, signatures, mac), options.signal))
      const store = new OpenStore(
        this.#services,
        name,
        options,
        storage,
        signatures && { signatures, ...verified },
        reserve,
      )
      if (this.#willLeave) store.multiplexed.replica.leave()
      this.#stores.set(name, store)
      void store.released.then(() => this.#forget(store, folder))
      const handle = new ReplicatedStore(store, options.signal)
      this.#handles.set(store, handle)
      return handle
    } catch (error) {
      await storage?.close?.()
      if (storage === undefined || error instanceof HearsayError) throw error
      throw new HearsayError('ERR_FILE', `cannot open store "${name}": ${errorMessage(error)}`, { cause: error })
    }
  }

  /** A storage without `close()` may still be flushing its previous store's writes, which a new one takes as durable. */
  async #flushIfReopened(name: string, storage: RecordStorage, signal: AbortSignal | undefined): Promise<void> {
    if (!OPENED_STORAGES.has(storage)) return void OPENED_STORAGES.add(storage)
    const flush = (): Promise<void> => new Promise((resolve) => storage.write([], resolve))
    await this.#whileOpening(name, (waiters) => waiters.run(flush, signal), signal)
  }

  #forget(store: AnyOpenStore, folder: string | undefined): void {
    if (this.#stores.get(store.name) !== store) return
    this.#stores.delete(store.name)
    this.#untrustedAt.delete(store.name)
    if (folder !== undefined) this.#disk.clear(folder)
  }

  /** Verifies a store's storage, and reports the result. */
  async #verify(name: string, steps: ReturnType<typeof verifyStorage>, signal?: AbortSignal): Promise<VerifiedStorage> {
    const context = this.#context
    const run = (waiters: Waiters) => {
      const pause = (): Promise<void> =>
        waiters.run(() => new Promise((resolve) => context.host.defer(resolve)), signal)
      return runInTurns(context.host, steps, pause)
    }
    const { unverified, adopted, mac } = await this.#whileOpening(name, run, signal)
    if (adopted > 0) context.warn(adoptedWarning(name, adopted))
    if (unverified.length > 0) context.warn(unverifiedWarning(name, unverified))
    return { unverified, mac }
  }

  /** Runs a step of opening a store. Rejects if the storage has failed or the node has closed meanwhile. */
  async #whileOpening<R>(name: string, step: (waiters: Waiters) => Promise<R>, signal?: AbortSignal): Promise<R> {
    const waiters = new Waiters(this.#context.host)
    this.#openingSteps.set(name, waiters)
    try {
      const result = await step(waiters)
      await waiters.wait(() => true) // rejects if the storage has failed since the last pause
      this.#assertMayOpen(name, signal)
      return result
    } finally {
      this.#openingSteps.delete(name)
    }
  }

  #assertMayOpen(name: string, signal: AbortSignal | undefined): void {
    this.#context.assertOpen()
    if (this.#isLeaving) throw new HearsayError('ERR_CLOSED', `cannot open store "${name}": the node is leaving`)
    if (signal?.aborted === true) throw new HearsayError('ERR_ABORTED', `opening store "${name}" was aborted`)
  }

  #onJoined(): void {
    this.#hasJoined = true
    if (this.#context.node.isClosed) return
    for (const { multiplexed } of this.#stores.values()) this.#context.run(() => multiplexed.findPeers())
  }

  async #drain({ signal, report }: Drain): Promise<void> {
    this.#isLeaving = true
    const stores = [...this.#stores.values()]
    const results = await Promise.all(stores.map((store) => store.handOver(forkSignal(signal))))
    for (const state of results.flat()) report(state)
  }

  #findingsOf(store: AnyOpenStore): Finding[] {
    const { name, multiplexed } = store
    const { replica, peers, isCatchingUp } = multiplexed
    const findings = peers.live.flatMap(({ id, mismatch }) =>
      mismatch === undefined ? [] : settingsFinding(name, nameOf(this.#context, id), mismatch),
    )
    findings.push(...missingFindings(store))
    const untrustedAt = this.#untrustedAt.get(name) ?? Number.NEGATIVE_INFINITY
    if (this.#context.host.now() < untrustedAt + UNTRUSTED_FINDING_MS) findings.push(untrustedFinding(name))
    if (!replica.isComplete && !isCatchingUp) findings.push(incompleteFinding(name))
    return replica.quarantineSize > 0 ? [quarantineFinding(name, replica.quarantineSize), ...findings] : findings
  }

  #onFailure(name: string, folder: string, error: Error): void {
    const store = this.#stores.get(name)
    store?.fail(error)
    if (store !== undefined) this.#disk.report(store.subject, folder, error, () => store.recover())
    this.#openingSteps
      .get(name)
      ?.close(new HearsayError('ERR_FILE', `cannot open store "${name}": ${error.message}`, { cause: error }))
    const advice = 'it accepts no writes until the disk works again'
    this.#context.warn({
      code: 'ERR_FILE',
      subject: subjectOf('store', name),
      message: `the storage of store "${name}" failed: ${error.message}: ${advice}`,
    })
  }
}
