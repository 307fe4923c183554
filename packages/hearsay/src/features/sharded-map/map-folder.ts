import { encodeUtf8, errorMessage, toHex } from 'hearsay-common'
import { fileError, writeFileAtomically } from 'hearsay-common/io'
import { sha256 } from '../../core/sha256.ts'
import { lifecycleOf } from '../../node/leave.ts'
import { type Context, log } from '../../plugin-api/context.ts'
import { encodeMapFile, type MapFileHeader, readMapFile, type SavedShards } from './map-file.ts'
import { TOMBSTONE_MS } from './protocol/replication.ts'

const EXTENSION = '.shards'
/** A file that cannot be used gets this suffix. */
const SET_ASIDE = '.rejected'
/** How often a node without seeds looks for the file of a predecessor that has stopped only after it had started. */
const POLL_MS = 500

/** The files in which a map outlasts a stop of all members. See README.md. */
export class MapFolder {
  readonly #context: Context
  readonly #folder: string
  readonly #name: string
  readonly #subject: string
  /** The start of the names of this map's files. A map's name may not be a valid one, or differ from another only in case. */
  readonly #prefix: string
  /** The files that could not be used. One that could not be renamed either is not tried again. */
  readonly #rejected = new Set<string>()
  /** The data read by the current load. It may have left the disk, and is not in the map yet. */
  readonly #loading = new Set<SavedShards>()

  constructor(
    context: Context,
    folder: string,
    { name, subject }: { readonly name: string; readonly subject: string },
  ) {
    this.#context = context
    this.#folder = context.host.files.resolve(folder)
    this.#name = name
    this.#subject = subject
    this.#prefix = `${name.replace(/[^\w-]/g, '_').slice(0, 40)}-${toHex(sha256(encodeUtf8(name)).subarray(0, 4))}.`
  }

  /** Takes all of the map's files out of the folder, unless `isWanted` returns false. Never rejects. */
  async load(isWanted: () => boolean): Promise<SavedShards[]> {
    const { files } = this.#context.host
    const saved: SavedShards[] = []
    try {
      await files.createFolder(this.#folder)
      for (const name of await this.#list()) {
        const path = `${this.#folder}/${name}`
        if (name.endsWith(EXTENSION)) saved.push(...(await this.#take(path, isWanted)))
        else if (name.endsWith('.tmp')) await this.#removeIfAbandoned(path)
      }
    } catch (error) {
      this.#warn(`its folder cannot be used, so a stop of all members may lose its keys`, error)
    }
    this.#loading.clear()
    return saved
  }

  /** @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`. */
  async save(saved: SavedShards): Promise<void> {
    const { files } = this.#context.host
    const { path, pieces } = this.#encode(saved)
    await files.createFolder(this.#folder).catch((error: unknown) => Promise.reject(fileError(error, this.#folder)))
    await writeFileAtomically(files, path, 0, async (write) => {
      for (const piece of pieces) await write(piece)
    })
    log(this.#context, { map: this.#name, path }, 'map saved')
  }

  /**
   * Calls `reload` when more shards have been saved, and `freeze` if the process exits without a leave. Returns a function
   * that ends both.
   */
  watch(ring: {
    reload(): void
    freeze(withBackups: boolean): SavedShards | undefined
    isOnlyOwner(): boolean
  }): () => void {
    const { host, node, settings } = this.#context
    let isWatching = true
    const poll = async (): Promise<void> => {
      const names = await this.#list().catch(() => [])
      if (!isWatching) return
      if (names.some((name) => name.endsWith(EXTENSION) && !this.#rejected.has(`${this.#folder}/${name}`)))
        ring.reload()
      host.schedule(POLL_MS, () => void poll())
    }
    // An owner that goes on would make the file outdated, unless it is a worker of this application, which will find it.
    const cancel = host.saveOnExit?.(() => {
      if (this.#context.isHalted()) return []
      const isStandalone = lifecycleOf(node).isStandalone()
      const held = isStandalone || ring.isOnlyOwner() ? ring.freeze(isStandalone) : undefined
      return [held ?? [], ...this.#loading].flat().map((saved) => this.#encode(saved))
    })
    if (settings.join.length === 0) host.schedule(POLL_MS, () => void poll())
    return () => {
      isWatching = false
      cancel?.()
    }
  }

  async #list(): Promise<string[]> {
    return (await this.#context.host.files.list(this.#folder)).filter((name) => name.startsWith(this.#prefix)).sort()
  }

  #encode(saved: SavedShards): { path: string; pieces: Iterable<Uint8Array> } {
    const { host, node, settings, clusterId } = this.#context
    const path = `${this.#folder}/${this.#prefix}${node.instance}-${host.random().toString(16)}${EXTENSION}`
    const header = {
      name: this.#name,
      savedAt: saved.savedAt,
      hadSeeds: settings.join.length > 0,
      cluster: clusterId.stamp,
    }
    return { path, pieces: encodeMapFile(header, saved, host.elapsed()) }
  }

  /**
   * A file is gone from the disk before any of its keys is served. Otherwise a crash could bring back a key that has been
   * deleted since. Of several workers that have read it, the one that can rename it gets it.
   */
  async #take(path: string, isWanted: () => boolean): Promise<SavedShards[]> {
    const { host, node } = this.#context
    const { files } = host
    const taken = `${path}.${node.instance}.tmp`
    let saved: SavedShards | undefined
    try {
      const file = await files.open(path, 'r')
      saved = await readMapFile(file, (header) => this.#check(header)).finally(() => file.close())
      if (!isWanted()) return []
      this.#loading.add(saved)
      await files.rename(path, taken)
      await files.syncFolderOf(path)
      await files.remove(taken).catch(() => {})
      log(this.#context, { map: this.#name, path }, 'map loaded')
      return [saved]
    } catch (error) {
      if (saved !== undefined) this.#loading.delete(saved)
      if (fileError(error, path).code === 'ERR_NO_SUCH_FILE') return []
      this.#rejected.add(path)
      const isMoved = await files.rename(path, path + SET_ASIDE).then(
        () => true,
        () => false,
      )
      this.#warn(`it starts without the keys in ${path}${isMoved ? `, which is now ${path}${SET_ASIDE}` : ''}`, error)
      return []
    }
  }

  /** Returns when a file was saved, on this node's monotonic clock. @throws If it must not be used. */
  async #check({ hadSeeds, cluster }: MapFileHeader): Promise<number> {
    const { host, settings, clusterId } = this.#context
    if (!(await clusterId.admits(cluster))) throw new Error('another cluster has written it')
    const ageMs = Math.max(0, host.wallClock() - cluster.at)
    if (ageMs < TOMBSTONE_MS || (!hadSeeds && settings.join.length === 0)) return host.elapsed() - ageMs
    throw new Error('it is more than an hour old, so other members may have deleted its keys and forgotten that')
  }

  /** A process that is killed while it saves or loads leaves a temporary file. */
  async #removeIfAbandoned(path: string): Promise<void> {
    const { host } = this.#context
    const { modifiedAtMs = Infinity } = (await host.files.stat(path)) ?? {}
    if (modifiedAtMs < host.wallClock() - TOMBSTONE_MS) await host.files.remove(path)
  }

  #warn(problem: string, cause: unknown): void {
    const subject = this.#subject
    this.#context.warn({
      code: 'ERR_MAP_FILE',
      subject,
      message: `${subject}: ${problem}: ${errorMessage(cause)}`,
      cause,
    })
  }
}
