import type { HearsayError } from 'hearsay-common'
import { fileError, isDiskFailure } from 'hearsay-common/io'
import type { PluginContext } from '../../node/plugin.ts'
import { diskMonitor } from '../../plugin-api/disk-monitor.ts'
import type { ReplicaFolder } from '../../plugin-api/replica-folder.ts'
import type { Finding } from '../../transport/ports.ts'
import type { SavedValue, ValueJournal } from './protocol/ports.ts'
import type { Crdt, CrdtState } from './protocol/types/crdt.ts'
import { ValueFolder } from './value-folder.ts'

/**
 * A value's folder in the data directory. `node.crdt()` returns at once, so the replica is in use before the folder has
 * been read. The replica and the folder then merge each other's state.
 */
export class LateFolder<S extends CrdtState<S>> implements ValueJournal {
  readonly path: string
  /** Set once the folder has been read. */
  opened: ValueFolder<S> | undefined
  readonly #context: PluginContext
  readonly #name: string
  /** Identifies this folder to the disk monitor. An open folder reports its own failures under `path`. */
  readonly #faultKey: string
  readonly #open: () => Promise<ValueFolder<S>>
  /** The latest attempt to read the folder. It never rejects. */
  #attempt: Promise<unknown> = Promise.resolve()
  #failure: HearsayError | undefined
  /** The replica, if it has changed before the folder was read. */
  #unsaved: { encode(): Uint8Array } | undefined
  #isClosed = false

  /** @param previous - Resolves when the node's previous replica with this name has released its folder. */
  constructor(
    context: PluginContext,
    place: ReplicaFolder,
    name: string,
    type: Crdt<S, unknown>,
    previous: Promise<void> | undefined,
  ) {
    this.path = place.path
    this.#context = context
    this.#name = name
    this.#faultKey = `${place.path}/`
    this.#open = () => Promise.resolve(previous).then(() => ValueFolder.open(context, place, name, type))
  }

  get failure(): HearsayError | undefined {
    return this.#failure ?? this.opened?.failure
  }

  get hasFailed(): boolean {
    return this.failure !== undefined
  }

  get isLoading(): boolean {
    return this.opened === undefined
  }

  get isSaved(): boolean {
    return this.opened?.isSaved ?? false
  }

  /** Reports a folder that cannot be read. The disk monitor reports a failing disk. */
  get finding(): Finding | undefined {
    const failure = this.#failure
    if (failure === undefined || isDiskFailure(failure)) return undefined
    const message = `value "${this.#name}" cannot be read from the data directory: ${failure.message}`
    return { code: 'ERR_FILE', message, advice: 'Correct that, and open the value again' }
  }

  /** Reads the folder, and passes its content to `restore`. Keeps trying while the disk is full or failing. */
  load(restore: (saved: SavedValue<S>, folder: ValueFolder<S>) => void): void {
    const read = async (): Promise<void> => {
      let folder: ValueFolder<S> | undefined
      try {
        folder = await this.#open()
        if (this.#unsaved !== undefined) folder.appendRow(this.#unsaved.encode())
        this.#unsaved = this.#failure = undefined
        this.opened = folder
        restore(folder.takeContent(), folder)
      } catch (error) {
        // A snapshot of a replica that lacks the folder's content would overwrite that content.
        this.opened = undefined
        this.#failure = fileError(error, this.path)
        await folder?.close()
        throw this.#failure
      }
    }
    const step = (): Promise<void> => {
      const reading = read()
      this.#attempt = reading.catch(() => {})
      return reading
    }
    const context = this.#context
    const monitor = context.use(diskMonitor())
    void monitor
      .attempt(`value "${this.#name}"`, this.#faultKey, step)
      .catch(({ code, message }: HearsayError) => context.node.isClosed || context.warn({ code, message }))
      .then(() => this.#isClosed && this.opened === undefined && monitor.clear(this.#faultKey))
  }

  /** Resolves when the folder has been read. Rejects if the latest attempt has failed. */
  async loaded(): Promise<void> {
    await this.#attempt
    if (this.#failure !== undefined) throw this.#failure
  }

  append(delta: Uint8Array, replica: { encode(): Uint8Array }): void {
    if (this.opened === undefined) this.#unsaved = replica
    else this.opened.append(delta, replica)
  }

  whenSaved(onSaved: () => void): void {
    const forward = (): void => (this.opened === undefined ? onSaved() : this.opened.whenSaved(onSaved))
    if (this.opened === undefined) void this.#attempt.then(() => this.#context.run(forward))
    else forward()
  }

  /** Waits until the folder has been read, saves the replica's changes, and unlocks the folder. Never rejects. */
  async close(): Promise<void> {
    this.#isClosed = true
    if (this.#failure !== undefined) this.#context.use(diskMonitor()).clear(this.#faultKey)
    await this.#attempt
    await this.opened?.close()
  }
}
