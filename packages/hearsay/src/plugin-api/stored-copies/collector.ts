import { errorMessage, escapeForTerminal, HearsayError, sameBytes } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import type { StoredCopiesPort } from '../../core/ports.ts'
import { type Context, nameOf } from '../context.ts'
import type { CopyClient } from './client.ts'
import { COPIES_TAGS, type CopiesResponse, type Listing, type Page, type ReadRequest, REFUSALS } from './protocol.ts'

/** The delay between two attempts with one member. It doubles with each attempt, as does the timeout of a listing. */
const RETRY = { minMs: 10, maxMs: 1000 } as const
const LIST_TIMEOUT = { minMs: 1000, maxMs: 16_000 } as const
/** A member checks the whole file of a copy before it sends the first page. */
const READ_TIMEOUT_MS = 60_000
/** A member counts as unreachable once it has not responded for this long. */
const UNREACHABLE_MS = 3000
/**
 * A replica opens connections to about this many members. In a larger cluster, it asks with datagrams first, and leaves
 * the further open copies to anti-entropy.
 */
const MAX_CONNECTED = 32
const DATAGRAM_ATTEMPTS = 2
/** The length at which a member's description of a problem is cut off. */
const MAX_PROBLEM_LENGTH = 500

/** Thrown by a {@link CopyMerge} if the copy is damaged, or the replica cannot accept it. */
export class UnreadableCopyError extends Error {}

/** Merges one closed copy into a replica. */
export interface CopyMerge {
  /** Describes the replica's own rows from a key on, so that the member can omit an equal page. */
  known?(from: string): ReadRequest['known']
  /** Is called with each page in turn. `from` is the page's first key. @throws {UnreadableCopyError} */
  add(page: Page, from: string): Promise<void>
  /** Is called at the end, whether or not all pages have arrived. */
  end?(): void
}

/** A store or CRDT, as a {@link CopyCollector} uses it. */
export interface CollectingReplica {
  /** The replica's name in messages, such as `store "flags"`. */
  readonly subject: string
  /** The name of its folder in every data directory. See `replicaFolderName()`. */
  readonly folder: string
  /** Whether the replica is kept in that folder of this node. It then merges the folder's copies itself. */
  readonly isInFolder: boolean
  /** Whether the replica has yet to read its own copy. */
  isLoading(): boolean
  /** Fetches the state of a member that has the replica open. Resolves with whether it has arrived. */
  fetch(member: PeerId): Promise<boolean>
  beginMerge(member: PeerId): CopyMerge
  /** Is called once the replica has all copies of a member that has any. */
  onCopiesOf?(member: PeerId): void
  /** Is called when the result of `isCollected()` may have changed. */
  onProgress(): void
}

/** What a collector needs from the rest of the plugin. */
export interface CollectorOwner {
  readonly client: CopyClient
  /** The live members that have a data directory, including this node. */
  readonly servers: ReadonlySet<PeerId>
  /** Returns this node's `Listing.directory`. */
  directory(): string
  onClosed(collector: CopyCollector): void
}

/** A member whose copies the replica has yet to get. */
interface Source {
  readonly member: PeerId
  attempts: number
  /** Since when the member has listed a copy whose holder does not respond. */
  stalledSince: number | undefined
}

/**
 * Brings one open replica what the live members have stored under its name. It asks each member once, and again if that
 * member returns. See README.md.
 */
export class CopyCollector implements StoredCopiesPort {
  readonly replica: CollectingReplica
  readonly #context: Context
  readonly #owner: CollectorOwner
  readonly #sources = new Map<PeerId, Source>()
  /** The copies that have been dealt with, by directory and name. The workers of a host list the same copies. */
  readonly #done = new Set<string>()
  /** What is wrong with each member's unreadable copy. */
  readonly #problems = new Map<PeerId, string>()
  /** The latest read. Copies are read one at a time, so that a later one can omit what an earlier one has brought. */
  #reading: Promise<unknown> = Promise.resolve()
  /** The members whose open copy has been compared with the replica. */
  #fetches = 0
  #phase: 'waiting' | 'collecting' | 'collected' | 'closed' = 'waiting'

  constructor(context: Context, owner: CollectorOwner, replica: CollectingReplica) {
    this.#context = context
    this.#owner = owner
    this.replica = replica
  }

  /** The names of the members that hold up the first sync, because they do not respond. */
  get unreachable(): string[] {
    const sources = this.#phase === 'collecting' ? [...this.#sources.values()] : []
    return sources.filter((source) => this.#isUnreachable(source)).map(({ member }) => nameOf(this.#context, member))
  }

  isCollected(hasSyncedState: boolean): boolean {
    if (this.#phase === 'closed') return false
    if (this.#phase === 'waiting') {
      this.#phase = 'collecting'
      for (const member of this.#owner.servers) this.#ask(member)
    }
    for (const source of this.#sources.values()) if (!hasSyncedState || !this.#isUnreachable(source)) return false
    this.#phase = 'collected'
    return true
  }

  /** Asks the members again whose copies were unreadable. */
  retry(): void {
    for (const member of [...this.#problems.keys()]) this.onMemberJoined(member)
  }

  /**
   * Call it if the replica is empty after a sync. It would pass for a new one, although a member has data.
   * @throws {HearsayError} `ERR_UNAVAILABLE` if a member's copy is unreadable.
   */
  assertNoneUnreadable(): void {
    for (const problem of this.#problems.values()) throw new HearsayError('ERR_UNAVAILABLE', problem)
  }

  onMemberJoined(member: PeerId): void {
    if (this.#phase === 'waiting' || this.#phase === 'closed') return
    this.#done.clear()
    this.#problems.delete(member)
    this.#ask(member)
  }

  onMemberGone(member: PeerId): void {
    this.#problems.delete(member)
    if (this.#sources.delete(member)) this.replica.onProgress()
  }

  close(): void {
    this.#phase = 'closed'
    this.#sources.clear()
    this.#owner.onClosed(this)
  }

  #isUnreachable({ member, stalledSince }: Source): boolean {
    const since = stalledSince ?? this.#owner.client.silentSince(member)
    return since !== undefined && this.#context.host.now() - since >= UNREACHABLE_MS
  }

  #isWanted(source: Source): boolean {
    return this.#sources.get(source.member) === source
  }

  #ask(member: PeerId): void {
    if (member === this.#context.membership.self && this.replica.isInFolder) return
    const source = { member, attempts: 0, stalledSince: undefined }
    this.#sources.set(member, source)
    void Promise.resolve().then(() => this.#collect(source)) // not within the layer's handler
  }

  async #collect(source: Source): Promise<void> {
    const { host } = this.#context
    for (; this.#isWanted(source); source.attempts++) {
      if (await this.#attempt(source).catch((error: unknown) => this.#onError(source, error))) break
      await new Promise<void>((resolve) => host.schedule(backoff(RETRY, source.attempts), resolve))
    }
    if (!this.#isWanted(source)) return
    this.#sources.delete(source.member)
    if (this.#sources.size === 0) this.#done.clear()
    if (!this.#context.node.isClosed) this.replica.onProgress()
  }

  /** Resolves with whether the replica has all copies that the member lists. */
  async #attempt(source: Source): Promise<boolean> {
    const { stalledSince } = source
    const listing = await this.#list(source)
    source.stalledSince = undefined
    if (listing === undefined) return false
    const isSibling = this.replica.isInFolder && listing.directory === this.#owner.directory()
    if (!isSibling && !(await this.#getCopies(source, listing, stalledSince))) return false
    const hasCopies = listing.copies.length > 0 && !this.#problems.has(source.member)
    if (hasCopies && this.#isWanted(source)) this.replica.onCopiesOf?.(source.member)
    return true
  }

  /** @param stalledSince - The source's `stalledSince` after the previous attempt. */
  async #getCopies(source: Source, listing: Listing, stalledSince: number | undefined): Promise<boolean> {
    let isComplete = true
    for (const copy of listing.copies) {
      const id = `${listing.directory}/${copy}`
      if (this.#done.has(id) || copy === listing.open?.copy) continue
      const read = async (): Promise<void> => {
        const outcome = this.#done.has(id) ? 'merged' : await this.#read(source, copy)
        if (outcome === 'merged') this.#done.add(id)
        else isComplete = false
        // Its content may have moved to a copy that the replica has got already.
        if (outcome === 'gone') this.#done.clear()
        // The process that holds the lock responds for the copy, unless it hangs.
        if (outcome === 'locked') source.stalledSince = stalledSince ?? this.#context.host.now()
      }
      const reading = this.#reading.then(read).catch((error: unknown) => {
        if (!this.#onError(source, error)) isComplete = false
      })
      await (this.#reading = reading)
    }
    if (await this.#fetchOpen(source, listing)) return isComplete
    source.stalledSince = stalledSince ?? this.#context.host.now()
    return false
  }

  /**
   * The sync with one replica does not prove that another has nothing more: it may have just opened its copy. Resolves
   * with whether the member's open copy, if any, has been fetched.
   */
  async #fetchOpen(source: Source, { directory, open }: Listing): Promise<boolean> {
    if (open === undefined || !this.#isWanted(source)) return true
    const isFetched = this.#phase === 'collecting' && (source.attempts > 0 || this.#fetches++ < MAX_CONNECTED)
    if (isFetched && !this.#done.has(`${directory}/${open.copy}`)) {
      if (!(await this.replica.fetch(source.member))) return false
      // If the member has opened the name again, the state may have come from a replica that had not read its copy.
      if ((await this.#list(source))?.open?.opening !== open.opening) return false
    }
    this.#done.add(`${directory}/${open.copy}`)
    return true
  }

  async #list(source: Source): Promise<Listing | undefined> {
    const { client, servers } = this.#owner
    const isDatagram = servers.size > MAX_CONNECTED && source.attempts < DATAGRAM_ATTEMPTS
    const request = { tag: COPIES_TAGS.list, folder: this.replica.folder, isDatagram }
    const response = await client.request(source.member, request, backoff(LIST_TIMEOUT, source.attempts))
    assertReadable(response)
    return response?.tag === COPIES_TAGS.listing ? response : undefined
  }

  async #read(source: Source, copy: string): Promise<'merged' | 'gone' | 'locked' | 'interrupted'> {
    if (!this.#isWanted(source)) return 'interrupted'
    const { member } = source
    const merge = this.replica.beginMerge(member)
    let revision: Uint8Array | undefined
    try {
      for (let from = ''; this.#isWanted(source); ) {
        const request = { tag: COPIES_TAGS.read, folder: this.replica.folder, copy, from, known: merge.known?.(from) }
        const page = await this.#owner.client.request(member, request, READ_TIMEOUT_MS)
        assertReadable(page)
        if (page?.tag === COPIES_TAGS.refusal && page.reason === REFUSALS.gone) return 'gone'
        if (page?.tag === COPIES_TAGS.refusal && page.reason === REFUSALS.locked) return 'locked'
        if (page?.tag !== COPIES_TAGS.page || !this.#isWanted(source)) break
        if (!sameBytes((revision ??= page.revision), page.revision)) break
        if (page.next !== '' && page.next <= from) throw new UnreadableCopyError('its pages are not in order')
        await merge.add(page, from)
        if (page.next === '') return 'merged'
        from = page.next
      }
      return 'interrupted'
    } finally {
      merge.end?.()
    }
  }

  /** Reports an unreadable copy. Returns false if the error is the replica's own, which it has reported already. */
  #onError(source: Source, error: unknown): boolean {
    if (error instanceof HearsayError || !this.#isWanted(source)) return false
    const { member } = source
    const { subject, folder } = this.replica
    const problem = escapeForTerminal(errorMessage(error).slice(0, MAX_PROBLEM_LENGTH))
    const advice = `correct that, or move ${folder} out of that member's data directory`
    const message = `cannot use the copy of ${subject} on ${nameOf(this.#context, member)} (${problem}): ${advice}`
    this.#problems.set(member, message)
    this.#context.warn({ code: 'ERR_FILE', message, peer: this.#context.membership.addressOf(member) })
    return true
  }
}

function assertReadable(response: CopiesResponse | undefined): void {
  if (response?.tag === COPIES_TAGS.refusal && response.reason === REFUSALS.unreadable)
    throw new UnreadableCopyError(response.problem)
}

function backoff({ minMs, maxMs }: { readonly minMs: number; readonly maxMs: number }, attempts: number): number {
  return Math.min(maxMs, minMs << Math.min(attempts, 10))
}
