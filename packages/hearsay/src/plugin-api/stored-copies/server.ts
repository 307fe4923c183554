import { errorMessage, HearsayError, isVisitor, sameBytes } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { ClosableStorage } from '../../host/host.ts'
import type { Context } from '../context.ts'
import { admitFolder } from '../durable-folder.ts'
import { ReserveFile } from '../reserve-file.ts'
import { listCopies } from '../shared-folder.ts'
import {
  COPIES_TAGS,
  type CopiesResponse,
  type ListRequest,
  MAX_COPIES,
  type ReadRequest,
  REFUSALS,
  type Send,
} from './protocol.ts'
import { hashRows, readRows } from './rows.ts'

/** The folders that `replicaFolderName()` returns. A request can name no others. */
const FOLDER = /^(?:stores|crdts)\/[\w-]{1,73}$/
/** How long a copy stays open for the request for its next page. */
const IDLE_MS = 2000
/** The maximum number of copies that are open for reading. */
const MAX_READERS = 32
/** A listing with more copies than this may not fit in a datagram. */
const MAX_DATAGRAM_COPIES = 16

/** The use of a folder by this node's own replica. */
interface Claim {
  readonly opening: number
  /** The name of the replica's copy, once it is open. */
  copy: string | undefined
}

/** A closed copy that has been opened for other members. */
interface OpenedCopy {
  readonly storage: ClosableStorage
  readonly revision: Uint8Array
  readonly unsaved: readonly Uint8Array[]
  readonly hasGap: boolean
}

/** Keeps a copy open while members read it. */
interface Reader {
  readonly folder: string
  /** Resolves with undefined if the copy does not exist. */
  readonly opened: Promise<OpenedCopy | undefined>
  /** The members that have not got the last page. */
  readonly members: Set<PeerId>
  cancelTimer(): void
  closing: Promise<void> | undefined
}

/** What the server needs from the rest of the plugin. */
export interface ServerOwner {
  readonly send: Send
  /** Returns an id that is equal for the members that share the data directory. */
  directory(): string
  /** Returns whether the replica that has claimed a folder can send all of its copy's content. */
  isServing(folder: string): boolean
}

/**
 * Serves the closed copies in this node's data directory. It sends rows as they are stored, so it needs neither the
 * plugin, nor the type, nor the options with which a copy was written. It never changes a copy.
 */
export class CopyServer {
  readonly #context: Context
  readonly #dataDir: string
  readonly #owner: ServerOwner
  readonly #claims = new Map<string, Claim>()
  /** The readers by the path of their copy. */
  readonly #readers = new Map<string, Reader>()
  #openings = 0
  #isAdmitted = false

  constructor(context: Context, dataDir: string, owner: ServerOwner) {
    this.#context = context
    this.#dataDir = dataDir
    this.#owner = owner
  }

  /**
   * Opens a copy for this node's own replica, which takes precedence over the members that are reading the folder. They
   * then sync with the replica instead.
   */
  async claim(folder: string, open: () => Promise<ClosableStorage>): Promise<ClosableStorage> {
    const claim: Claim = { opening: ++this.#openings, copy: undefined }
    const release = (): void => void (this.#claims.get(folder) === claim && this.#claims.delete(folder))
    this.#claims.set(folder, claim)
    try {
      await this.#closeReaders((reader) => reader.folder === folder)
      const storage = await open()
      const close = storage.close?.bind(storage)
      claim.copy = storage.copy?.folder.split('/').at(-1)
      storage.close = () => Promise.resolve(close?.()).finally(release)
      return storage
    } catch (error) {
      release()
      throw error
    }
  }

  /** Sends the response to a request. Never rejects. */
  async serve(from: PeerId, request: ListRequest | ReadRequest): Promise<void> {
    const { send } = this.#owner
    const { id } = request
    try {
      const isList = request.tag === COPIES_TAGS.list
      const response = await (isList ? this.#list(from, request) : this.#read(from, request))
      const isShort = response.tag === COPIES_TAGS.listing && response.copies.length <= MAX_DATAGRAM_COPIES
      send(from, response, isList && request.isDatagram && isShort ? 'datagram' : 'connection')
    } catch (error) {
      const isLocked = error instanceof HearsayError && error.code === 'ERR_BUSY'
      send(from, refusal(id, isLocked ? 'locked' : 'unreadable', errorMessage(error)), 'connection')
    }
  }

  /** Resolves when all copies that were opened for other members are unlocked. */
  close(): Promise<void> {
    return this.#closeReaders(() => true)
  }

  async #list(from: PeerId, { id, folder }: ListRequest): Promise<CopiesResponse> {
    const before = this.#claims.get(folder)
    const copies = this.#mayRead(from, folder) ? await this.#copiesIn(folder) : undefined
    const listing = { tag: COPIES_TAGS.listing, id, directory: this.#owner.directory(), copies: copies ?? [] }
    const claim = this.#claims.get(folder)
    if (claim === undefined || copies === undefined) return listing
    if (claim !== before || claim.copy === undefined || !this.#owner.isServing(folder)) return refusal(id, 'later')
    return { ...listing, open: { copy: claim.copy, opening: claim.opening } }
  }

  async #read(from: PeerId, { id, folder, copy, from: start, known }: ReadRequest): Promise<CopiesResponse> {
    if (!this.#mayRead(from, folder)) return refusal(id, 'gone')
    const path = `${this.#dataDir}/${folder}/${copy}`
    await this.#readers.get(path)?.closing
    const claim = this.#claims.get(folder)
    const isClaimed = claim !== undefined && (claim.copy ?? copy) === copy
    const isFull = !this.#readers.has(path) && this.#readers.size >= MAX_READERS
    if (isClaimed || isFull || this.#context.node.isClosed) return refusal(id, 'later')
    const reader = this.#readers.get(path) ?? this.#openReader(folder, copy, path)
    let hasMore = false
    reader.members.add(from)
    reader.cancelTimer()
    try {
      const opened = await reader.opened
      if (opened === undefined) return refusal(id, 'gone')
      if (reader.closing !== undefined) return refusal(id, 'later')
      const { storage, revision, unsaved, hasGap } = opened
      const { rows, next } = readRows(storage, start, known?.to)
      const isKnown = next === known?.to && sameBytes(hashRows(this.#context.host, rows), known.hash)
      hasMore = next !== ''
      const content = { rows: isKnown ? undefined : rows, unsaved: hasMore ? [] : unsaved }
      return { tag: COPIES_TAGS.page, id, revision, next, hasGap, ...content }
    } finally {
      if (!hasMore) reader.members.delete(from)
      this.#closeWhenIdle(path, reader)
    }
  }

  /** Visitors have no access to CRDTs, whether they are open or closed. */
  #mayRead(from: PeerId, folder: string): boolean {
    return FOLDER.test(folder) && !(folder.startsWith('crdts/') && isVisitor(this.#context.membership.nameOf(from)))
  }

  /** Returns the names of a folder's copies. A data directory of another cluster has none. */
  async #copiesIn(folder: string): Promise<string[]> {
    const path = `${this.#dataDir}/${folder}`
    const { used } = await listCopies(this.#context.host, path, true)
    try {
      if (used.length > 0 && !this.#isAdmitted) await admitFolder(this.#context, this.#dataDir)
    } catch (error) {
      if (error instanceof HearsayError && error.code === 'ERR_FOREIGN_CLUSTER') return []
      throw error
    }
    this.#isAdmitted ||= used.length > 0
    return used.flatMap((copy) => (copy === path ? [] : copy.slice(path.length + 1))).slice(0, MAX_COPIES)
  }

  #openReader(folder: string, copy: string, path: string): Reader {
    const opened = this.#open(folder, copy, path)
    const reader = { folder, opened, members: new Set<PeerId>(), cancelTimer: () => {}, closing: undefined }
    this.#readers.set(path, reader)
    return reader
  }

  async #open(folder: string, copy: string, path: string): Promise<OpenedCopy | undefined> {
    const { host } = this.#context
    const exists = async (): Promise<boolean> => (await this.#copiesIn(folder)).includes(copy)
    if (!(await exists())) return undefined // opening would create it
    let storage: ClosableStorage | undefined
    try {
      storage = await host.openStorage(path, () => {})
      const { rows } = readRows(storage, '')
      if (rows.length > 0 || (await exists())) {
        const reserve = new ReserveFile(host.files, path)
        const unsaved = await reserve.read()
        return { storage, revision: hashRows(host, rows), unsaved, hasGap: reserve.hasGap }
      }
    } catch (error) {
      await storage?.close?.()
      if (await exists()) throw error
    }
    await storage?.close?.()
    return undefined
  }

  #closeWhenIdle(path: string, reader: Reader): void {
    const close = (): void => void this.#closeReader(path, reader)
    reader.cancelTimer()
    if (reader.members.size === 0) close()
    else if (reader.closing === undefined) reader.cancelTimer = this.#context.host.schedule(IDLE_MS, close)
  }

  async #closeReaders(matches: (reader: Reader) => boolean): Promise<void> {
    const readers = [...this.#readers].filter(([, reader]) => matches(reader))
    await Promise.all(readers.map(([path, reader]) => this.#closeReader(path, reader)))
  }

  #closeReader(path: string, reader: Reader): Promise<void> {
    reader.cancelTimer()
    reader.closing ??= reader.opened
      .then((opened) => opened?.storage.close?.())
      .catch(() => {}) // the readers have got the error, and nothing was written
      .then(() => void this.#readers.delete(path))
    return reader.closing
  }
}

function refusal(id: number, reason: keyof typeof REFUSALS, problem = ''): CopiesResponse {
  return { tag: COPIES_TAGS.refusal, id, reason: REFUSALS[reason], problem }
}
