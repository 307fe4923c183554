import { EventEmitter } from 'node:events'
import { Attempts } from '../attempts.ts'
import { BoundedStream } from '../bounded-stream.ts'
import { HearsayError } from '../errors.ts'
import type { Runtime } from '../runtime.ts'
import { safely } from '../safely.ts'

/** How to open a replicated value. */
export interface CrdtOptions {
  /** Closes it. */
  readonly signal?: AbortSignal
}

/** What a replicated value tells. */
export interface ReplicatedEvents<Api> {
  /** It has changed, here or elsewhere. */
  change: [value: Api]
}

/** What a replicated value needs of its node. */
export interface ReplicatedHost<Api> {
  readonly runtime: Runtime
  /** What the application reads and changes; `assertOpen` is called before each change. */
  makeValue(assertOpen: () => void): Api
  /** Resolves when others have been heard. */
  catchUp(): Promise<void>
  onClose(closed: Replicated<Api>): void
}

/** A value that every node may change at any time, and that is the same everywhere once all have heard of all changes. */
export class Replicated<Api> extends EventEmitter<ReplicatedEvents<Api>> implements Disposable {
  readonly name: string
  /**
   * This node as one that changes the value: its name and a number. It is another one each time the value is opened anew,
   * since two writers of one name would overwrite each other's changes.
   */
  readonly replica: string
  /** What the application reads and changes, at once and without waiting for anybody. @throws HearsayError ERR_CLOSED */
  readonly value: Api
  readonly #host: ReplicatedHost<Api>
  readonly #signal: AbortSignal | undefined
  readonly #readers = new Set<BoundedStream<Api>>()
  readonly #attempts: Attempts
  readonly #close = (): void => this.close()
  #isClosed = false

  /** @internal use `node.crdt` */
  constructor(host: ReplicatedHost<Api>, name: string, replica: string, { signal }: CrdtOptions) {
    super()
    this.#host = host
    this.#attempts = new Attempts(host.runtime)
    this.name = name
    this.replica = replica
    this.value = host.makeValue(() => this.#assertOpen())
    this.#signal = signal
    signal?.addEventListener('abort', this.#close, { once: true })
  }

  /** Whether it is told of no more changes, and takes none. */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /**
   * Waits until this node has joined its cluster and has all that another one has of the value now, or until it is clear
   * that no other has it open.
   * @throws HearsayError ERR_ABORTED, ERR_CLOSED
   */
  async ready({ signal }: CrdtOptions = {}): Promise<void> {
    this.#assertOpen()
    await this.#attempts.until(() => this.#host.catchUp(), signal)
  }

  /**
   * Gives the value each time it has changed since it was given last, here or elsewhere, from now on: who reads slowly
   * gets fewer turns, and never old news. Ends with the value or the signal.
   */
  changes({ signal }: CrdtOptions = {}): AsyncIterableIterator<Api> {
    const options = { limit: 1, ...(signal === undefined ? {} : { signal }) }
    const reader = new BoundedStream<Api>(options, (ended) => this.#readers.delete(ended))
    if (this.#isClosed) reader.end()
    else if (!reader.isEnded) this.#readers.add(reader)
    return reader
  }

  /** Lets go of the value. It lives on with the nodes that have it open; if there is none, it is gone. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#signal?.removeEventListener('abort', this.#close)
    for (const reader of [...this.#readers]) reader.end()
    this.#attempts.fail(this.#closed())
    this.#host.onClose(this)
  }

  [Symbol.dispose](): void {
    this.close()
  }

  /** @internal the value has changed */
  tell(): void {
    for (const reader of this.#readers) reader.push(this.value)
    if (this.listenerCount('change') > 0) safely(() => this.emit('change', this.value))
  }

  #assertOpen(): void {
    if (this.#isClosed) throw this.#closed()
  }

  #closed(): HearsayError {
    return new HearsayError('ERR_CLOSED', `the value "${this.name}" is closed`)
  }
}
