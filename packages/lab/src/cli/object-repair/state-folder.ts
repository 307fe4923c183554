import {
  appendFileSync,
  closeSync,
  createReadStream,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { CliError, EXIT } from 'hearsay-agent/internal'
import { lock } from 'proper-lockfile'
import * as v from 'valibot'
import type { Index } from '../../studies/object-repair/app.ts'
import type { Content, ObjectInfo } from '../../studies/object-repair/bucket.ts'
import type { Entry } from '../../studies/object-repair/versions.ts'

const LOCK_STALE_MS = 5000
const LOCK_RETRY_MS = 250
const LOCK_RETRIES = 32

const CONTENT = v.object({ size: v.number(), sha256: v.string(), metadata: v.record(v.string(), v.string()) })
const VERSION = v.object({
  key: v.string(),
  vector: v.record(v.string(), v.number()),
  rank: v.number(),
  content: v.optional(CONTENT),
})
const ENTRY = v.object({
  version: VERSION,
  intent: v.optional(VERSION),
  isDoubtful: v.optional(v.boolean()),
  object: v.optional(v.object({ key: v.string(), etag: v.string(), size: v.number(), modifiedAt: v.number() })),
  isCorrupt: v.optional(v.boolean()),
  metadataTag: v.optional(v.string()),
  seenAt: v.optional(v.number()),
})
const INDEX_LINE = v.object({ url: v.string(), id: v.string(), entry: v.optional(ENTRY) })
const CHECKSUM_LINE = v.tuple([v.string(), CONTENT])
const PLAN = v.object({
  id: v.string(),
  steps: v.array(v.string()),
  verify: v.array(v.string()),
  allowed: v.array(v.string()),
  doubtful: v.array(v.string()),
})

/** The last plan that was shown: its step ids, and the scan options needed to recompute the steps. */
export interface SavedPlan {
  readonly id: string
  readonly steps: readonly string[]
  readonly verify: readonly string[]
  /** The ids of the changes that were allowed with `--allow-mass-change`. */
  readonly allowed: readonly string[]
  /** The URLs of the buckets that looked wiped, restored or replaced when the plan was made. */
  readonly doubtful: readonly string[]
}

/**
 * The files that `object-repair` keeps for one pair of buckets.
 *
 * - `index.jsonl`: a snapshot of both indexes, followed by a log. The log gets one line before each step and one line
 *   after it. The snapshot and the log share a file, so that they cannot get out of sync.
 * - `checksums.jsonl`: a cache of the objects that were read since the snapshot.
 * - `plan.json`: the last plan that was shown.
 */
export class StateFolder implements AsyncDisposable {
  /** The indexes, by bucket URL. */
  readonly indexes: Map<string, Index> = new Map()
  plan: SavedPlan | undefined
  readonly #path: string
  readonly #checksums = new Map<string, Content>()
  readonly #release: () => Promise<void>

  private constructor(path: string, release: () => Promise<void>) {
    this.#path = path
    this.#release = release
  }

  /** Creates, locks and reads the state folder. If the lock is lost later, `stop` is aborted. */
  static async open(path: string, urls: readonly string[], stop: AbortController): Promise<StateFolder> {
    const state = new StateFolder(path, await lockFolder(path, stop))
    try {
      await state.#load(urls)
      return state
    } catch (error) {
      await state[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Returns the cached checksum of an object, or computes and caches it. */
  async checksum(url: string, object: ObjectInfo, compute: () => Promise<Content>): Promise<Content> {
    const id = JSON.stringify([url, object.key, object.etag, object.size, object.modifiedAt])
    const cached = this.#checksums.get(id)
    if (cached !== undefined) return cached
    const content = await compute()
    // The leading line break ends a line that a crash has left incomplete.
    appendFileSync(join(this.#path, 'checksums.jsonl'), `\n${JSON.stringify([id, content])}\n`)
    return content
  }

  savePlan(plan: SavedPlan): void {
    this.#replace('plan.json', [plan])
    this.plan = plan
  }

  /** Atomically replaces the saved snapshot of both indexes. */
  saveIndexes(): void {
    this.#replace('index.jsonl', this.#indexLines())
    rmSync(join(this.#path, 'checksums.jsonl'), { force: true })
  }

  /** Appends a key's current index entry to the index file. Call {@link saveIndexes} first. */
  saveEntry(url: string, key: string): void {
    const { id, entries } = this.indexes.get(url) as Index
    appendFileSync(join(this.#path, 'index.jsonl'), `${JSON.stringify({ url, id, entry: entries.get(key) })}\n`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#release().catch(() => {})
  }

  *#indexLines(): Iterable<{ url: string; id: string; entry?: Entry }> {
    for (const [url, { id, entries }] of this.indexes) {
      yield { url, id }
      for (const entry of entries.values()) yield { url, id, entry }
    }
  }

  async #load(urls: readonly string[]): Promise<void> {
    let number = 0
    for await (const line of this.#read('index.jsonl', INDEX_LINE)) {
      const where = `${join(this.#path, 'index.jsonl')}:${++number}`
      if (line === undefined)
        throw new CliError(
          EXIT.usage,
          `${where} is damaged; delete the file to start without a history, which loses no objects`,
        )
      if (!urls.includes(line.url))
        throw new CliError(EXIT.usage, `${where} belongs to ${line.url}; choose another --state`)
      const index = this.indexes.get(line.url) ?? { id: line.id, entries: new Map<string, Entry>() }
      this.indexes.set(line.url, index)
      if (line.entry !== undefined) index.entries.set(line.entry.version.key, line.entry)
    }
    for await (const line of this.#read('checksums.jsonl', CHECKSUM_LINE)) if (line) this.#checksums.set(...line)
    for await (const plan of this.#read('plan.json', PLAN)) this.plan = plan
  }

  /** Yields each parsed line of a file, or `undefined` for an invalid line. Ignores an incomplete last line. */
  async *#read<S extends v.GenericSchema>(name: string, schema: S): AsyncIterable<v.InferOutput<S> | undefined> {
    const path = join(this.#path, name)
    const json = v.pipe(v.string(), v.parseJson(), schema)
    let rest = ''
    for await (const chunk of existsSync(path) ? createReadStream(path, 'utf8') : []) {
      const lines = (chunk as string).split('\n')
      lines[0] = rest + lines[0]
      rest = lines.pop() as string
      for (const line of lines) {
        const result = v.safeParse(json, line)
        yield result.success ? result.output : undefined
      }
    }
  }

  #replace(name: string, lines: Iterable<unknown>): void {
    const path = join(this.#path, name)
    const fd = openSync(`${path}.new`, 'w')
    try {
      for (const line of lines) appendFileSync(fd, `${JSON.stringify(line)}\n`)
      fsyncSync(fd)
    } finally {
      closeSync(fd)
    }
    renameSync(`${path}.new`, path)
  }
}

/** Locks the folder. If it is already locked, retries for a while, because the lock of a killed process expires. */
async function lockFolder(path: string, stop: AbortController): Promise<() => Promise<void>> {
  const onCompromised = (): void => stop.abort(new CliError(EXIT.failed, `the lock on ${path} was lost`))
  for (let retries = 0; retries < LOCK_RETRIES; retries++) {
    try {
      mkdirSync(path, { recursive: true, mode: 0o700 })
      return await lock(path, { lockfilePath: join(path, 'lock'), stale: LOCK_STALE_MS, onCompromised })
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      if (code !== 'ELOCKED') throw new CliError(EXIT.usage, `cannot use ${path}: ${message}; choose another --state`)
    }
    await sleep(LOCK_RETRY_MS)
    stop.signal.throwIfAborted()
  }
  throw new CliError(EXIT.usage, `${path} is in use by another object-repair process`)
}
