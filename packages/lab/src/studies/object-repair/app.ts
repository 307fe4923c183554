import { createHash } from 'node:crypto'
import type { HearsayNode } from 'hearsay'
import { AnyResponder, AutoInitiator, CodedSet, type Item, ItemSet, Reconciler } from 'hearsay-extras/reconcile'
import { type Bucket, type Content, isUnchanged, type Metadata, type ObjectInfo } from './bucket.ts'
import {
  type Action,
  conflictKeyOf,
  decide,
  type Entry,
  emptyVersion,
  idOf,
  PRIORITIES,
  supersedes,
  tagOf,
  type Version,
} from './versions.ts'

/** Keys with this prefix are not replicated. Copies of overwritten and deleted objects are kept under this prefix. */
export const PRIVATE_PREFIX = '.hearsay-repair/'
const CHUNK_BYTES = 4 * 2 ** 20
const IDS_PER_REQUEST = 500
const CONCURRENCY = 8
/** Two writes this close together can get the same modification time, because servers report times in whole seconds. */
const SAME_TIME_MS = 2000

/**
 * A region's version history. Save it after each scan, before peers read it. If the saved copy is lost, the region
 * starts a new history.
 */
export type Index = { id: string; readonly entries: Map<string, Entry> }

/** Options for {@link Region}. */
export interface RegionOptions {
  readonly bucket: Bucket
  readonly clock: { readonly now: number; sleep(ms: number): Promise<void> }
  /** 16 random bytes that all regions share. */
  readonly secret: Uint8Array
  /** The bandwidth limit for fetching object data from this region's peers. */
  readonly bytesPerSecond: number
  readonly index?: Index | undefined
  /** Saves a key's index entry. Called before the region changes the object under that key. */
  readonly saveEntry?: (key: string) => void
}

/** Options for {@link Region.scan}. */
export interface ScanOptions {
  /** Returns whether to read an unchanged object again, to check it for corruption. */
  readonly verify?: (key: string) => boolean
  /**
   * Returns whether a change to an object is expected. If a scan finds too many unexpected changes, the region assumes
   * that its bucket was wiped or replaced.
   */
  readonly isAllowed?: (key: string, object: ObjectInfo | undefined) => boolean
  /**
   * Returns whether a peer still needs to copy a change from an earlier scan. Such pending changes count as evidence
   * that the bucket was wiped or replaced.
   */
  readonly isPending?: (version: Version) => boolean
  /** A custom version of {@link inspect}, such as one with a cache. It is used for new and changed objects. */
  readonly inspect?: (object: ObjectInfo) => Promise<Content>
  readonly onProgress?: (done: number, total: number) => void
}

/** What a scan does not trust. A doubted change deletes and replaces nothing in other regions. */
export interface Doubts {
  /** Whether the whole bucket seems to have been wiped, swapped, or restored from a backup. */
  readonly isDistrusted: boolean
  /** Otherwise, the keys that went back to an earlier state. */
  readonly rolledBack: readonly string[]
}

/**
 * Keeps one region's bucket in sync with the other regions' buckets. A region pulls from its peers, and writes only to
 * its own bucket.
 */
export class Region {
  readonly index: Index
  readonly stats = { comparisons: 0, comparisonBytes: 0, objectBytes: 0 }
  readonly #node: HearsayNode
  readonly #options: RegionOptions
  readonly #items = new ItemSet()
  readonly #coded: CodedSet
  readonly #versions = new Map<string, Version>()
  #histories = 0
  #budgetUsedUntil = 0

  constructor(node: HearsayNode, options: RegionOptions) {
    this.#node = node
    this.#options = options
    this.index = options.index ?? { id: node.instance, entries: new Map() }
    for (const entry of this.index.entries.values()) this.#offer(entry)
    this.#coded = new CodedSet(this.#items, options.secret)
    const responder = new AnyResponder(this.#coded)
    node.handle('reconcile', (message) => responder.respond(message))
    node.handle('versions', (ids) => JSON.stringify(parse<string[]>(ids).flatMap((id) => this.#versions.get(id) ?? [])))
    node.handle('read', (payload) => {
      const [key, sha256, start, end] = parse<[string, string, number, number]>(payload)
      const { object, version } = this.index.entries.get(key) ?? {}
      if (object === undefined || version?.content?.sha256 !== sha256) throw new Error('the source has changed')
      return options.bucket.read(object, start, end)
    })
  }

  /**
   * Scans the bucket and records what has changed since the last scan. Do not call it while {@link apply} is running.
   */
  async scan(options: ScanOptions = {}): Promise<Doubts & { unreadable: Map<string, unknown> }> {
    const { bucket } = this.#options
    const listed = (await bucket.list()).filter(({ key }) => !key.startsWith(PRIVATE_PREFIX))
    const objects = new Map(listed.map((object) => [object.key, object]))
    const known = [...this.index.entries.values()].flatMap(({ object }) => object ?? [])
    const hasChanged = (object: ObjectInfo): boolean => !isUnchanged(object, objects.get(object.key))
    // A listing can be stale or incomplete, so each difference is confirmed.
    await forEachConcurrently(known.filter(hasChanged), async ({ key }) => {
      const object = await bucket.stat(key)
      if (object === undefined) objects.delete(key)
      else objects.set(key, object)
    })
    const doubts = this.#recordChanges(objects, options)
    const isKnown = (object: ObjectInfo): boolean => isUnchanged(object, this.index.entries.get(object.key)?.object)
    await forEachConcurrently([...objects.values()].filter(isKnown), async ({ key }) => {
      if (this.index.entries.get(key)?.seenAt !== undefined || options.verify?.(key)) await this.#checkMetadata(key)
    })
    const toRead = [...objects.values()].filter((object) => !isKnown(object) || options.verify?.(object.key))
    const unreadable = new Map<string, unknown>()
    let done = 0
    await forEachConcurrently(toRead, async (object) => {
      const { key } = object
      const last = this.index.entries.get(key)
      const entry = isKnown(object) ? last : undefined
      try {
        const content = await (entry || !options.inspect ? inspect(bucket, object) : options.inspect(object))
        const own = last?.intent && tagOf(last.intent) === tagOf({ key, content }) ? last.intent : undefined
        const version =
          entry?.version ?? own ?? this.#nextVersion(key, last?.isDoubtful ? 0 : object.modifiedAt, content)
        const isCorrupt = content.sha256 !== version.content?.sha256
        if (isCorrupt !== entry?.isCorrupt)
          this.#set(key, { ...(entry ?? this.#seen(content.metadata)), version, object, isCorrupt })
      } catch (error) {
        if (entry && isDamaged(error)) this.#set(key, { ...entry, isCorrupt: true })
        else unreadable.set(key, error)
      }
      options.onProgress?.(++done, toRead.length)
    })
    return { ...doubts, unreadable }
  }

  /**
   * Compares the local index with a peer's index, and returns the actions to take. The actions are sorted by priority,
   * and then by size (smallest first).
   */
  async plan(peer: string): Promise<Action[]> {
    const request = async (method: string, payload: Uint8Array): Promise<Uint8Array> => {
      const reply = await this.#node.request(peer, method, payload)
      this.stats.comparisonBytes += payload.length + reply.length
      return reply
    }
    const reconciler = new Reconciler(new AutoInitiator(this.#coded))
    let message: Uint8Array | undefined = reconciler.begin()
    while (message !== undefined) message = reconciler.receive(await request('reconcile', message))
    const ids = reconciler.difference.need.map((id) => Buffer.from(id).toString('hex'))
    const actions: Action[] = []
    for (let i = 0; i < ids.length; i += IDS_PER_REQUEST) {
      const reply = await request('versions', Buffer.from(JSON.stringify(ids.slice(i, i + IDS_PER_REQUEST))))
      actions.push(...parse<Version[]>(reply).flatMap((it) => decide(this.index.entries.get(it.key), it) ?? []))
    }
    // A conflict can need a copy that an earlier one has left. It counts as written again, so that it is not displaced.
    const kept = new Set(
      actions.flatMap(({ kind, local }) => (kind === 'conflict' && local ? conflictKeyOf(local.version) : [])),
    )
    const needed = actions.flatMap(({ kind, local }) =>
      supersedes(kind) && local && kept.has(local.version.key) ? local : [],
    )
    for (const { version, ...rest } of needed)
      this.#set(version.key, { ...rest, version: this.#nextVersion(version.key, 0, version.content) })
    if (needed.length > 0) return await this.plan(peer)
    this.stats.comparisons++
    const size = ({ version }: Action): number => version.content?.size ?? 0
    return actions.sort((a, b) => PRIORITIES.indexOf(a.kind) - PRIORITIES.indexOf(b.kind) || size(a) - size(b))
  }

  /**
   * Carries out a planned action. If the local or remote object has changed since the plan was made, the promise
   * rejects and the key is left unchanged.
   */
  async apply(peer: string, { kind, local, version }: Action): Promise<void> {
    const { bucket, bytesPerSecond, clock } = this.#options
    const { key, content } = version
    if (this.index.entries.get(key) !== local) throw new Error('the object has changed since the plan')
    if (kind === 'record') return this.#set(key, { ...local, version })
    if (local?.object && (await this.#checkMetadata(key))) throw new Error('its metadata has changed since the plan')
    const kept = local?.object && this.#keep(local.object, kind === 'conflict' ? local.version : undefined)
    await kept?.catch((error: unknown) => (local?.isCorrupt && isDamaged(error) ? undefined : Promise.reject(error)))
    this.#set(key, { version: emptyVersion(key), ...local, intent: version })
    this.#options.saveEntry?.(key)
    if (content === undefined) return bucket.delete(local?.object as ObjectInfo).then(() => this.#set(key, { version }))
    const fetch = async (start: number, end: number): Promise<Uint8Array> => {
      this.#budgetUsedUntil = Math.max(this.#budgetUsedUntil, clock.now) + (1000 * (end - start)) / bytesPerSecond
      if (this.#budgetUsedUntil > clock.now) await clock.sleep(Math.ceil(this.#budgetUsedUntil - clock.now))
      this.stats.objectBytes += end - start
      return this.#node.request(peer, 'read', JSON.stringify([key, content.sha256, start, end]), { timeoutMs: 300_000 })
    }
    const chunks = verified(content, chunksOf(content.size, fetch, Math.min(CHUNK_BYTES, Math.ceil(bytesPerSecond))))
    const object = await bucket.write(key, content, chunks, local?.object)
    this.#set(key, { ...this.#seen(await bucket.metadata(object).catch(() => undefined)), version, object })
  }

  /**
   * Runs repair rounds until the signal aborts. Each round repairs this region from one peer, chosen round-robin. Every
   * fifth round also verifies all objects.
   */
  async run(intervalMs: number, signal: AbortSignal, onError: (error: unknown) => void): Promise<void> {
    for (let round = 0; !signal.aborted; round++) {
      try {
        for (const error of (await this.scan({ verify: () => round % 5 === 4 })).unreadable.values()) onError(error)
        const members = this.#node.members().filter(({ status }) => status === 'alive')
        const offset = members.findIndex(({ self }) => self) + 1 + (round % (members.length - 1))
        const peer = members[offset % members.length]?.name
        if (peer) await forEachConcurrently(await this.plan(peer), (action) => this.apply(peer, action).catch(onError))
      } catch (error) {
        onError(error)
      }
      await this.#options.clock.sleep(intervalMs)
    }
  }

  #seen(metadata: Metadata | undefined): Pick<Entry, 'metadataTag' | 'seenAt'> {
    const metadataTag = metadata && tagOf({ key: '', content: { size: 0, sha256: '', metadata } })
    return { metadataTag, seenAt: this.#options.clock.now }
  }

  /**
   * Checks an object's metadata, records any change, and returns whether there was one. This separate check is needed
   * because bucket listings do not show metadata changes.
   */
  async #checkMetadata(key: string): Promise<boolean> {
    const { bucket, clock } = this.#options
    const entry = this.index.entries.get(key) as Entry
    const { object, version, metadataTag, seenAt = -Infinity } = entry
    const isSettled = clock.now - seenAt >= SAME_TIME_MS
    const metadata = object && (await bucket.metadata(object).catch(() => undefined)) // the next check repeats it
    if (object === undefined || metadata === undefined || version.content === undefined) return false
    const seen = this.#seen(metadata)
    const hasChanged = metadataTag !== undefined && metadataTag !== seen.metadataTag
    const next = hasChanged ? this.#nextVersion(key, object.modifiedAt, { ...version.content, metadata }) : version
    this.#set(key, { ...entry, ...seen, version: next, seenAt: isSettled ? undefined : seenAt })
    return hasChanged
  }

  /** Records which objects were deleted from the bucket, and which changes are in doubt. */
  #recordChanges(objects: ReadonlyMap<string, ObjectInfo>, { isAllowed, isPending }: ScanOptions): Doubts {
    const changed: string[] = []
    let unchanged = 0
    for (const [key, entry] of [...this.index.entries]) {
      const { version, object, intent, isCorrupt } = entry
      const current = objects.get(key)
      const isSame = isUnchanged(object, current)
      if (intent && isSame) this.#set(key, { ...entry, intent: undefined })
      if (intent && !intent.content && !current) this.#set(key, { version: intent })
      else if ((object && !isSame) || (!isCorrupt && isPending?.(version))) changed.push(key)
      else if (object) unchanged++
    }
    const unexpected = changed.filter((key) => !isAllowed?.(key, objects.get(key)))
    const isDistrusted = unexpected.length > unchanged && (unexpected.length >= 10 || objects.size === 0)
    const rolledBack = isDistrusted ? [] : this.#findRolledBack(unexpected, objects)
    const doubted = new Set(isDistrusted ? changed : rolledBack)
    // Under a new id, the bucket's changes supersede nothing.
    if (doubted.size > 0) this.index.id = `${this.#node.instance}.${++this.#histories}`
    for (const key of changed) {
      if (doubted.has(key))
        this.#set(key, objects.has(key) ? { version: emptyVersion(key), isDoubtful: true } : undefined)
      else if (!objects.has(key) && this.index.entries.get(key)?.object)
        this.#set(key, { version: this.#nextVersion(key, 0) })
    }
    return { isDistrusted, rolledBack }
  }

  /**
   * Returns the keys whose objects have become older, as when a versioned bucket loses a current version. If the bucket
   * has lost exactly its latest writes, as a snapshot would, the keys that have disappeared are returned too.
   */
  #findRolledBack(changed: readonly string[], objects: ReadonlyMap<string, ObjectInfo>): string[] {
    const lost = changed.flatMap((key) => {
      const { object } = this.index.entries.get(key) ?? {}
      return object === undefined || isUnchanged(object, objects.get(key)) ? [] : object
    })
    const older = lost.filter(({ key, modifiedAt }) => (objects.get(key)?.modifiedAt ?? Infinity) < modifiedAt)
    if (older.length === 0) return []
    const known = [...objects.values()].filter(({ key }) => this.index.entries.get(key)?.object)
    const newest = known.reduce((time, { modifiedAt }) => Math.max(time, modifiedAt), 0)
    return (lost.every(({ modifiedAt }) => modifiedAt > newest) ? lost : older).map(({ key }) => key)
  }

  /**
   * Saves a copy of an object before it is overwritten or deleted. If the object lost a conflict, the copy goes to a
   * conflict key. Otherwise it goes to the trash.
   */
  async #keep(object: ObjectInfo, loser: Version | undefined): Promise<void> {
    const { bucket } = this.#options
    const content = loser?.content ?? (await inspect(bucket, object))
    const key = loser ? conflictKeyOf(loser) : `${PRIVATE_PREFIX}trash/${tagOf({ ...object, content })}/${object.key}`
    const existing = await bucket.stat(key)
    if (existing === undefined) await bucket.write(key, content, verified(content, readAll(bucket, object)))
    else if ((await inspect(bucket, existing)).sha256 !== content.sha256) throw new Error(`${key} is in the way`)
  }

  #nextVersion(key: string, modifiedAt: number, content?: Content): Version {
    const { id, entries } = this.index
    const { vector, rank } = entries.get(key)?.version ?? emptyVersion(key)
    return { key, vector: { ...vector, [id]: (vector[id] ?? 0) + 1 }, rank: Math.max(rank + 1, modifiedAt), content }
  }

  #set(key: string, entry: Entry | undefined): void {
    const old = this.index.entries.get(key)
    const id = old && idOf(old.version)
    if (id && this.#versions.delete(id)) this.#items.delete(itemOf(id))
    if (entry === undefined) return void this.index.entries.delete(key)
    this.index.entries.set(key, entry)
    this.#offer(entry)
  }

  /**
   * Offers an object's version to peers, unless the object is corrupt. That keeps corruption from spreading, and makes
   * this region fetch an intact copy.
   */
  #offer({ version, isCorrupt }: Entry): void {
    if (isCorrupt || version.rank === 0) return
    const id = idOf(version)
    this.#versions.set(id, version)
    this.#items.add(itemOf(id))
  }
}

/**
 * Reads an object to compute its checksum. ETags are no substitute, because they depend on part sizes and encryption.
 */
export async function inspect(bucket: Bucket, object: ObjectInfo): Promise<Content> {
  const hash = createHash('sha256')
  for await (const chunk of readAll(bucket, object)) hash.update(chunk)
  return { size: object.size, sha256: hash.digest('hex'), metadata: await bucket.metadata(object) }
}

/**
 * Starts the tasks in order, a few at a time. After an error, it stops starting tasks and waits for the running ones.
 */
export async function forEachConcurrently<T>(items: readonly T[], task: (item: T) => Promise<void>): Promise<void> {
  const errors: unknown[] = []
  let next = 0
  const work = async (): Promise<void> => {
    while (next < items.length && errors.length === 0) await task(items[next++] as T)
  }
  await Promise.all(Array.from({ length: CONCURRENCY }, () => work().catch((error: unknown) => errors.push(error))))
  if (errors.length > 0) throw errors[0]
}

type Chunks = AsyncIterable<Uint8Array>

async function* chunksOf(
  size: number,
  read: (start: number, end: number) => Promise<Uint8Array>,
  step: number,
): Chunks {
  for (let start = 0; start < size; start += step) yield await read(start, Math.min(size, start + step))
}

async function* verified({ sha256 }: Content, chunks: Chunks): Chunks {
  const hash = createHash('sha256')
  for await (const chunk of chunks) {
    hash.update(chunk)
    yield chunk
  }
  if (hash.digest('hex') !== sha256) throw new Error('the source does not match its checksum, and may be corrupt')
}

const readAll = (bucket: Bucket, object: ObjectInfo): Chunks =>
  chunksOf(object.size, (start, end) => bucket.read(object, start, end), CHUNK_BYTES)
const isDamaged = (error: unknown): boolean => (error as { code?: string }).code === 'ERR_CORRUPT'
const itemOf = (id: string): Item => ({ time: 0, id: Buffer.from(id, 'hex') })
const parse = <T>(bytes: Uint8Array): T => JSON.parse(Buffer.from(bytes).toString()) as T
