import { encodeUtf8, errorMessage, toHex } from 'hearsay-common'
import { fileError, writeFileAtomically } from 'hearsay-common/io'
import { sha256 } from '../../core/sha256.ts'
import { lifecycleOf } from '../../node/leave.ts'
import { type Context, log } from '../../plugin-api/context.ts'
import { TOMBSTONE_MS } from '../ring/index.ts'
import { encodeMapFile, type MapFileHeader, readMapFile, type SavedShard } from './map-file.ts'

const EXTENSION = '.shards'
/** A file that cannot be used gets this suffix. */
const SET_ASIDE = '.rejected'

/** The files in which a map outlasts a stop of all members. See README.md. */
export class MapFolder {
  readonly #context: Context
  readonly #folder: string
  readonly #name: string
  readonly #subject: string
  /** The start of the names of this map's files. A map's name may not be a valid one, or differ from another only in case. */
  readonly #prefix: string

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

  /** Takes all of the map's files out of the folder, and resolves with their shards. Never rejects. */
  async load(isWanted: () => boolean): Promise<SavedShard[]> {
    const { files } = this.#context.host
    let shards: SavedShard[] = []
    try {
      await files.createFolder(this.#folder)
      const names = (await files.list(this.#folder)).filter((name) => name.startsWith(this.#prefix))
      for (const name of names.sort()) {
        const path = `${this.#folder}/${name}`
        if (name.endsWith(EXTENSION)) shards = shards.concat(await this.#take(path, isWanted))
        else if (!name.endsWith(SET_ASIDE)) await this.#removeIfAbandoned(path)
      }
    } catch (error) {
      this.#warn(`its folder cannot be used, so a stop of all members may lose its keys`, error)
    }
    return shards
  }

  /** @throws {HearsayError} `ERR_DISK_FULL`, `ERR_NO_SUCH_FILE` or `ERR_FILE`. */
  async save(shards: readonly SavedShard[]): Promise<void> {
    const { host, node, clusterId } = this.#context
    const path = `${this.#folder}/${this.#prefix}${node.instance}-${host.random().toString(16)}${EXTENSION}`
    const wasStandalone = lifecycleOf(node).isStandalone()
    const header = { name: this.#name, savedAt: host.wallClock(), wasStandalone, cluster: clusterId.stamp }
    const pieces = encodeMapFile(header, shards, host.elapsed())
    await host.files
      .createFolder(this.#folder)
      .catch((error: unknown) => Promise.reject(fileError(error, this.#folder)))
    await writeFileAtomically(host.files, path, 0, async (write) => {
      for (const piece of pieces) await write(piece)
    })
    log(this.#context, { map: this.#name, path }, 'map saved')
  }

  /**
   * A file is gone from the disk before any of its keys is served. Otherwise a crash could bring back a key that has been
   * deleted since. Of several workers that have read it, the one that can rename it gets it.
   */
  async #take(path: string, isWanted: () => boolean): Promise<SavedShard[]> {
    const { host, node } = this.#context
    const { files } = host
    const taken = `${path}.${node.instance}.tmp`
    try {
      const file = await files.open(path, 'r')
      const shards = await readMapFile(file, (header) => this.#check(header)).finally(() => file.close())
      if (!isWanted()) return []
      await files.rename(path, taken)
      await files.syncFolderOf(path)
      await files.remove(taken).catch(() => {})
      log(this.#context, { map: this.#name, path }, 'map loaded')
      return shards
    } catch (error) {
      if (fileError(error, path).code === 'ERR_NO_SUCH_FILE') return []
      const isMoved = await files.rename(path, path + SET_ASIDE).then(
        () => true,
        () => false,
      )
      this.#warn(`it starts without the keys in ${path}${isMoved ? `, which is now ${path}${SET_ASIDE}` : ''}`, error)
      return []
    }
  }

  /** Returns when a file was saved, on this node's monotonic clock. @throws If it must not be used. */
  async #check({ savedAt, wasStandalone, cluster }: MapFileHeader): Promise<number> {
    const { host, node, clusterId } = this.#context
    if (!(await clusterId.admits(cluster))) throw new Error('another cluster has written it')
    const ageMs = Math.max(0, host.wallClock() - savedAt)
    if (ageMs < TOMBSTONE_MS || (wasStandalone && lifecycleOf(node).isStandalone())) return host.elapsed() - ageMs
    throw new Error('it is more than an hour old, so other members may have deleted its keys and forgotten that')
  }

  /** A process that is killed while it saves or loads leaves a temporary file. */
  async #removeIfAbandoned(path: string): Promise<void> {
    const { host } = this.#context
    const { modifiedAtMs = Infinity } = (await host.files.stat(path)) ?? {}
    if (path.endsWith('.tmp') && modifiedAtMs < host.wallClock() - TOMBSTONE_MS) await host.files.remove(path)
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
