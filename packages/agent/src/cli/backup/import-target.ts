import type { MapImport, MapRecord, MarkedEntry } from 'hearsay/unstable/admin'
import type { AgentClient } from '../agent-client.ts'
import { toCliError, Upload } from '../agent-connection.ts'
import { createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import type { ProgressBar } from '../output/progress.ts'
import { renewVisit } from '../visit.ts'
import { type RestoreFlags, uploadBackup } from './upload.ts'

/** How often the size of the map is checked. */
const CHECK_MS = 5000
/** How long the agent may make no progress. It gives up on an owner after 30 seconds. */
const STALL_MS = 90_000

/** What became of some records. */
export interface Totals {
  readonly imported: number
  readonly deleted: number
  readonly skipped: number
  /** The skipped keys that the application has changed or deleted, or may have deleted. */
  readonly superseded: number
  /** Those among them that `clear()` has ended. */
  readonly cleared: number
  /** Those among them that the map lacks without knowing why. */
  readonly uncertain: number
}

/** The options of one pass. */
export interface SendOptions {
  readonly overwrite?: boolean | undefined
  readonly signal?: AbortSignal | undefined
  readonly bar?: ProgressBar | undefined
}

/** The map into which an import writes, through an agent. Its methods reject with a `CliError`. */
export class ImportTarget {
  readonly #map: string
  readonly #import: MapImport
  #flags: RestoreFlags
  #check: { readonly at: number; readonly keys: number } = { at: performance.now(), keys: 0 }

  constructor(map: string, mapImport: MapImport, flags: RestoreFlags) {
    this.#map = map
    this.#import = mapImport
    this.#flags = flags
  }

  /**
   * Returns whether the map has lost half of its keys since the previous check, as it does if its members restart without
   * their data. An import that has nothing to send would not notice that.
   */
  async hasShrunk(): Promise<boolean> {
    const before = this.#check
    if (performance.now() < before.at + CHECK_MS && this.#flags.visitor?.node.isClosed !== true) return false
    const map = (await (await this.#client()).maps()).maps.find(({ name }) => name === this.#map)
    if (map === undefined) throw new CliError(EXIT.notFound, `no member reports the sharded map "${this.#map}"`)
    this.#check = { at: performance.now(), keys: map.keys }
    return map.keys < before.keys / 2
  }

  /** Lists the entries that any import has marked. */
  async *markedEntries({ signal }: SendOptions): AsyncGenerator<MarkedEntry, void> {
    const client = await this.#client()
    using watchdog = new Watchdog(signal)
    for await (const line of client.importedMapEntries(this.#map, watchdog.signal)) {
      if (line.type === 'error') throw toCliError(line.code, line.message)
      if (line.type === 'done') return
      watchdog.refresh()
      for (const { key, class: entryClass, expiresAt, source, sourceKey, state } of line.entries)
        yield { key, class: entryClass, mark: { source, key: sourceKey, expiresAt: expiresAt ?? Infinity, state } }
    }
    throw new CliError(EXIT.unreachable, 'the agent stopped while it listed the map')
  }

  /** Sends records as one backup. Resolves with undefined if there were none. */
  async send(pages: AsyncGenerator<MapRecord[], void>, options: SendOptions): Promise<Totals | undefined> {
    let first = await pages.next()
    while (first.value?.length === 0) first = await pages.next()
    if (first.done === true) return undefined
    await this.#client()
    using watchdog = new Watchdog(options.signal)
    async function* all(page: MapRecord[]): AsyncGenerator<MapRecord[]> {
      try {
        yield page
        for await (const next of pages) {
          watchdog.refresh()
          yield next
        }
      } catch (error) {
        watchdog.abort(error) // or the broken upload would be blamed on the agent
        throw error
      }
    }
    const update = (label: string, fraction?: number): void => {
      watchdog.refresh()
      options.bar?.update(label, fraction)
    }
    const backup = new Upload(undefined, this.#import.encode(this.#map, all(first.value)))
    const flags = { ...this.#flags, overwrite: options.overwrite === true }
    const result = await uploadBackup('map', { name: this.#map }, backup, flags, {
      signal: watchdog.signal,
      bar: { update },
    })
    const { restored: imported, deleted, skipped, superseded, leftOut } = result
    this.#check = { ...this.#check, keys: Math.max(0, this.#check.keys - deleted, imported) }
    return {
      imported,
      deleted,
      skipped,
      superseded,
      cleared: leftOut?.cleared ?? 0,
      uncertain: leftOut?.uncertain ?? 0,
    }
  }

  async #client(): Promise<AgentClient> {
    if (this.#flags.visitor?.node.isClosed === true) this.#flags = { ...this.#flags, visitor: await renewVisit() }
    return createContext(this.#flags).client
  }
}

/** Aborts a request that makes no progress. */
class Watchdog implements Disposable {
  readonly signal: AbortSignal
  readonly #controller = new AbortController()
  readonly #timer = setTimeout(
    () => this.abort(new CliError(EXIT.timeout, `the agent has made no progress for ${STALL_MS / 1000} s`)),
    STALL_MS,
  )

  constructor(outer: AbortSignal | undefined) {
    this.signal = AbortSignal.any([this.#controller.signal, ...(outer === undefined ? [] : [outer])])
  }

  refresh(): void {
    this.#timer.refresh()
  }

  abort(reason: unknown): void {
    this.#controller.abort(reason)
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer)
  }
}
