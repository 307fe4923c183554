import { isUtf8 } from 'node:buffer'
import { setTimeout as sleep } from 'node:timers/promises'
import type { SecureContext } from 'node:tls'
import { MapImport, type MapRecord } from 'hearsay/unstable/admin'
import { errorMessage, escapeForTerminal, plural } from 'hearsay-common'
import { createTlsContext, readAuthorities, readCredentials } from 'hearsay-common/node'
import { Upload } from '../agent-connection.ts'
import { createContext } from '../command-context.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { ProgressBar } from '../output/progress.ts'
import { rethrowFileError } from '../store/file-errors.ts'
import { untilInterrupted } from '../until-interrupted.ts'
import { fromPrefixOf, REDIS_FORMATS, type RedisFormat } from './redis-formats.ts'
import { type RedisEntry, RedisSource } from './redis-source.ts'
import { printCounts, type RestoreFlags, uploadBackup } from './upload.ts'

/** How many values are read at once. Each can have 1 MiB. */
const READ_KEYS = 100
/** The pause between two passes of `--follow`. */
const PAUSE_MS = 1000

/** The flags of `hearsay map import`. */
export interface ImportFlags extends RestoreFlags {
  readonly from: string
  readonly as: string
  readonly fromPrefix?: string
  readonly toPrefix?: string
  readonly match?: string
  readonly follow?: boolean
  readonly redisCa?: string
  readonly redisCert?: string
  readonly redisKey?: string
}

/** Runs `hearsay map import`. */
export async function importFromRedis(map: string, flags: ImportFlags): Promise<void> {
  await untilInterrupted(async (signal) => {
    using redis = new RedisSource(flags.from, tlsOf(flags))
    await new RedisImport(redis, map, flags).run(signal)
  }).catch(rethrowFileError)
}

function tlsOf({
  redisCa: ca,
  redisCert: cert,
  redisKey: key,
}: ImportFlags): { secureContext: SecureContext } | undefined {
  if ((cert === undefined) !== (key === undefined))
    throw new CliError(EXIT.usage, 'pass both --redis-cert and --redis-key')
  if (ca === undefined && cert === undefined) return undefined
  const own = cert === undefined || key === undefined ? {} : readCredentials({ cert, key })
  return { secureContext: createTlsContext({ ...own, ca: ca === undefined ? undefined : readAuthorities(ca) }) }
}

/** Each pass reads Redis, and sends the agent a backup of what has changed since the previous pass. */
class RedisImport {
  readonly #redis: RedisSource
  readonly #map: string
  readonly #flags: ImportFlags
  readonly #format: RedisFormat
  readonly #fromPrefix: string
  readonly #pattern: string
  readonly #import: MapImport
  readonly #totals = { imported: 0, deleted: 0, skipped: 0, superseded: 0 }
  /** The keys that cannot be imported. Each is reported once. */
  readonly #refused = new Set<string>()

  constructor(redis: RedisSource, map: string, flags: ImportFlags) {
    this.#redis = redis
    this.#map = map
    this.#flags = flags
    this.#format = REDIS_FORMATS[flags.as] as RedisFormat
    this.#fromPrefix = fromPrefixOf(this.#format, flags.fromPrefix)
    this.#pattern = flags.match ?? `${this.#fromPrefix.replaceAll(/[*?[\]\\]/g, '\\$&')}*`
    this.#import = new MapImport(this.#format.kind, { follows: flags.follow === true, clock: Date })
    if (this.#format.kind === 'session' && flags.toPrefix !== undefined)
      throw new CliError(EXIT.usage, 'sessions have no prefix in a map: leave out --to-prefix')
  }

  async run(signal: AbortSignal): Promise<void> {
    const flags = this.#flags
    await this.#redis.connect()
    const source = JSON.stringify([this.#redis.id, flags.as, this.#pattern, this.#fromPrefix, flags.toPrefix])
    const hasKeys = await this.#pass(flags, signal, source)
    if (!hasKeys && this.#refused.size === 0) {
      const problem = `no key of Redis on ${this.#redis.address} matches "${escapeForTerminal(this.#pattern)}"`
      throw new CliError(EXIT.notFound, `${problem}: check --from-prefix, and the database in the URL`)
    }
    if (flags.follow === true) await this.#follow(signal)
    this.#report()
  }

  /** The first interrupt ends this after one more pass, so that it misses no change from before the interrupt. */
  async #follow(signal: AbortSignal): Promise<void> {
    process.stderr.write(`imported ${plural(this.#totals.imported, 'key')}; following Redis until you press Ctrl-C\n`)
    for (let isLast = false; !isLast; ) {
      isLast = await sleep(PAUSE_MS, false, { signal }).catch(() => true)
      if (isLast) process.stderr.write('copying the last changes; press Ctrl-C again to stop at once\n')
      await this.#pass({ ...this.#flags, overwrite: false }, new AbortController().signal)
    }
  }

  /** Returns whether it has found anything to send. */
  async #pass(flags: RestoreFlags, signal: AbortSignal, source?: string): Promise<boolean> {
    using bar = flags.dryRun === true ? undefined : new ProgressBar()
    const pages = this.#changes(signal, bar)
    let first = await pages.next()
    while (first.value?.length === 0) first = await pages.next()
    if (first.done === true) return false
    const reading = new AbortController()
    async function* all(page: MapRecord[]): AsyncGenerator<MapRecord[]> {
      try {
        yield page
        yield* pages
      } catch (error) {
        reading.abort(error) // or the broken upload would be blamed on the agent
        throw error
      }
    }
    const backup = new Upload(undefined, this.#import.encode(this.#map, all(first.value), source))
    const { restored, ...result } = await uploadBackup('map', { name: this.#map }, backup, flags, {
      signal: AbortSignal.any([signal, reading.signal]),
      bar,
    })
    this.#totals.imported += restored
    for (const name of ['deleted', 'skipped', 'superseded'] as const) this.#totals[name] += result[name]
    return true
  }

  async *#changes(signal: AbortSignal, bar: ProgressBar | undefined): AsyncGenerator<MapRecord[], undefined> {
    for await (const { keys, visited } of this.#redis.scan(this.#pattern)) {
      bar?.update('reading Redis', visited)
      yield* this.#read(keys, signal)
    }
    // Only a direct read proves that a key is gone, because a scan can miss one that moves within a Redis Cluster.
    yield* this.#read(
      this.#import.unseen().map((id) => Buffer.from(id)),
      signal,
    )
    return undefined
  }

  /** Yields a page even if there are no keys, which keeps the upload alive. */
  async *#read(keys: Buffer[], signal: AbortSignal): AsyncGenerator<MapRecord[]> {
    do {
      signal.throwIfAborted()
      const entries = await this.#redis.read(keys.splice(-READ_KEYS), this.#import.maxBytes)
      yield entries.flatMap((entry) => this.#convert(entry) ?? [])
    } while (keys.length > 0)
  }

  #convert({ key: bytes, type, value, expiresAt }: RedisEntry): MapRecord | undefined {
    const id = bytes.toString()
    const fromPrefix = this.#fromPrefix
    if (type === 'none') return this.#import.remove(id)
    if (!isUtf8(bytes)) return this.#refuse(id, 'its name is not UTF-8')
    if (value === undefined) return this.#refuse(id, `it is a ${type}, and a map holds only strings`)
    if (!id.startsWith(fromPrefix)) return this.#refuse(id, `it lacks the prefix "${fromPrefix}": set --from-prefix`)
    try {
      const [prefix, key] = this.#format.place(id.slice(fromPrefix.length), fromPrefix, this.#flags.toPrefix)
      return this.#import.add({ id, prefix, key, value, expiresAt })
    } catch (error) {
      return this.#refuse(id, errorMessage(error))
    }
  }

  #refuse(id: string, reason: string): undefined {
    const eraseBar = process.stderr.isTTY ? '\r\u001b[K' : ''
    if (!this.#refused.has(id))
      process.stderr.write(`${eraseBar}not imported: ${escapeForTerminal(`${id.slice(0, 200)}: ${reason}`)}\n`)
    this.#refused.add(id)
    return undefined
  }

  #report(): void {
    const { output } = createContext(this.#flags)
    const { superseded, ...counts } = { ...this.#totals, refused: this.#refused.size }
    if (output.mode === 'json') output.json({ ...counts, superseded })
    printCounts(output, counts, this.#flags)
    if (superseded > 0) {
      const advice = this.#flags.overwrite === true ? '' : ': add --overwrite to copy them anyway, except sessions'
      const cause = 'that the map has changed, or may have deleted since an earlier import'
      const doubt = this.#flags.force === true ? '' : '; --force adds those whose deletion the map may have forgotten'
      process.stderr.write(`skipped ${plural(superseded, 'key')} ${cause}${advice}${doubt}\n`)
    }
    if (counts.refused > 0) throw new CliError(EXIT.partial, `${plural(counts.refused, 'key')} could not be imported`)
  }
}
