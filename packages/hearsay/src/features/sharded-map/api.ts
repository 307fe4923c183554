import type { CodecOption, Decoded } from '../../plugin-api/codec.ts'
import type { Handle, HandleEvents } from '../../plugin-api/handle.ts'
import type {
  BackupOptions,
  BackupReader,
  BackupResult,
  BackupWriter,
  RestoreOptions,
  RestoreResult,
} from '../backup/index.ts'
import type { QuorumApi } from '../quorum/index.ts'
import type { RingOptions } from '../ring/index.ts'
import type { RequestOptions } from '../rpc/index.ts'

/** The method that the `shardedMap` plugin adds to a node. */
export interface ShardedMapApi extends QuorumApi {
  /** Opens a sharded map of strings or of bytes. */
  shardedMap<C extends 'text' | 'bytes'>(
    name: string,
    options: ShardedMapOptions<Decoded<C>> & { readonly codec: C },
  ): ShardedMap<Decoded<C>>
  /**
   * Opens a sharded map. All members that open the same name share its keys. If this node has it open, a call with no
   * options or the same ones returns that handle.
   *
   * @param name - 1 to 100 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BUSY` if the map is open with other options; `ERR_BAD_OPTION`; `ERR_ABORTED`;
   *   `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [shardedMap()] })
   * const sessions = node.shardedMap<{ user: string }>('sessions')
   * await sessions.set('4f1c', { user: 'asha' }, { ttlMs: 3_600_000 })
   * console.log(await sessions.get('4f1c'))
   */
  shardedMap<T = unknown>(name: string, options?: ShardedMapOptions<T>): ShardedMap<T>
}

/** Options for `node.shardedMap()`. `weight` and `tags` mean the same as for a ring. */
export interface ShardedMapOptions<T = unknown> extends Pick<RingOptions, 'weight' | 'tags'> {
  /**
   * Whether only the side of a partition that has a quorum serves the map. With `false`, each side serves, reads can be
   * old, and the keys of a shard that both sides have changed are dropped when they meet. That suits a cache. Give every member the same value.
   * Default: `true`.
   */
  readonly requireQuorum?: boolean | undefined
  /** The codec of the values. Default: `'structured'`. */
  readonly codec?: CodecOption<T> | undefined
  /**
   * The number of other members that keep a copy of each key, from 0 to 8. That many members can crash at once without a
   * loss. Default: 1.
   */
  readonly backups?: number | undefined
  /**
   * The memory that this node gives to the map's keys and backups, in bytes. An entry counts as its key and value plus
   * 200 bytes. The map's index takes up to 2.3 MB.
   *
   * A write that does not fit fails with `ERR_STORE_FULL`. Sessions, cached values and limiters' counts are evicted
   * instead.
   *
   * The limit is not strict. New sessions and cached values can always use a further fifth, and counts a further
   * quarter. A node may also exceed it after a failover, or when it stores the backups of a burst of writes.
   *
   * Default: the maps without this option share a third of the JavaScript heap's limit, by what they use. One map gets
   * at most 512 MiB.
   */
  readonly maxBytes?: number | undefined
  /** Closes the map when aborted. */
  readonly signal?: AbortSignal | undefined
}

/**
 * A map whose keys are divided among the members, and that survives the crash of a member. A write runs on the key's
 * owner, and resolves once the backups have it. If the owner fails, the operation is sent to the next one, and takes
 * effect once (Lee et al., "Implementing Linearizability at Large Scale and Low Latency", 2015). The keys are in
 * memory. With the node's option `dataDir`, each holder also stores a write before it acknowledges it, so the keys
 * survive any stop of all members. On a member without a quorum, operations wait for the first 30 seconds of the outage,
 * and then fail with `ERR_EMPTY_RING`.
 *
 * Any member that has a key reads it locally. One member's operations on one key take effect in the order of the calls.
 *
 * A key is a string of at most 1,024 bytes, and a value has at most 1 MiB when encoded. `timeoutMs` defaults to 30,000,
 * and may be up to 300,000.
 *
 * An operation that fails with `ERR_TIMEOUT`, `ERR_ABORTED`, `ERR_CLOSED` or `ERR_MEMBER_LOST` may have taken effect.
 * With any other code it has changed nothing: `ERR_BAD_OPTION`, `ERR_NOT_PLAIN`, `ERR_TOO_LARGE`, `ERR_STORE_FULL`,
 * `ERR_BUSY`, `ERR_UNDECODABLE`, `ERR_EMPTY_RING`, `ERR_UNAVAILABLE`, or `ERR_FILE` while a holder's disk is full or
 * broken.
 *
 * `ready()` resolves when this node has its share of the keys, and every key has its backups. Without `timeoutMs`, it
 * keeps waiting for a quorum. `close()` and `node.leave()` hand the keys and the backups over.
 */
export interface ShardedMap<T = unknown> extends Handle<ShardedMapEvents> {
  /** Resolves with a key's value, or with `undefined` if it has none. */
  get(key: string, options?: RequestOptions): Promise<T | undefined>
  /**
   * Like {@link get}, but also gives the version and the TTL.
   *
   * @example
   * const node = await createNode({ plugins: [shardedMap()] })
   * const stock = node.shardedMap<number>('stock')
   * const entry = await stock.getEntry('tea')
   * const isSold = entry !== undefined && (await stock.set('tea', entry.value - 1, { if: entry.version }))
   */
  getEntry(key: string, options?: RequestOptions): Promise<ShardedMapEntry<T> | undefined>
  /**
   * Like {@link get} for up to 100,000 keys, whose reads travel together. Resolves with the values in the order of the
   * keys. Each key is read by itself, so the values are no snapshot.
   */
  getMany(keys: readonly string[], options?: RequestOptions): Promise<(T | undefined)[]>
  /** Replaces a key's value and TTL. Resolves with `false` if the condition `if` does not hold. */
  set(key: string, value: T, options?: ShardedMapSetOptions): Promise<boolean>
  /** Deletes a key, even if its value cannot be decoded. Resolves with whether the key was deleted. */
  delete(key: string, options?: RequestOptions & { readonly if?: number | undefined }): Promise<boolean>
  /**
   * Gives a key a new TTL, or with `Infinity` none. Resolves with `false` if the key is gone, so it never brings one back.
   * Like `delete()`, it takes a version as the condition `if`.
   */
  expire(key: string, ttlMs: number, options?: RequestOptions & { readonly if?: number | undefined }): Promise<boolean>
  /**
   * Adds to a key's number, and resolves with the sum and the time that the key has left. A missing key starts at 0, and
   * only then does `ttlMs` apply.
   *
   * @param amount - Any finite number. Default: 1.
   * @throws {HearsayError} `ERR_BAD_OPTION` if the value is not a number, or the codec rejects the sum.
   * @example
   * const node = await createNode({ plugins: [shardedMap()] })
   * const { value, ttlMs } = await node.shardedMap('limits').increment('10.0.0.7', 1, { ttlMs: 60_000 })
   * if (value > 100) console.log(`try again in ${ttlMs} ms`)
   */
  increment(
    key: string,
    amount?: number,
    options?: Omit<ShardedMapSetOptions, 'if'>,
  ): Promise<Omit<ShardedMapEntry<number>, 'version'>>
  /**
   * Lists the keys, in no particular order. A key that exists throughout is listed once, even if it moves or its owner
   * fails. A key that is written meanwhile may be listed or not. If some keys cannot be read, the iterator throws.
   */
  keys(options?: ShardedMapScanOptions): AsyncIterableIterator<string>
  /**
   * Like {@link keys}, with each key's value. It is no snapshot: each value was current at some moment of the iteration.
   *
   * @example
   * const node = await createNode({ plugins: [shardedMap()] })
   * const scores = node.shardedMap<number>('scores')
   * await scores.set('chess:asha', 1820)
   * for await (const [key, score] of scores.entries({ prefix: 'chess:' })) console.log(key, score)
   */
  entries(options?: ShardedMapScanOptions): AsyncIterableIterator<[key: string, value: T]>
  /** Resolves with the number of keys. It asks every owner. */
  size(options?: ShardedMapScanOptions): Promise<number>
  /**
   * Deletes all keys, or all with a prefix, page by page. A key that is written meanwhile may remain or not. After an
   * error, some keys may have been deleted.
   * @throws {HearsayError} `ERR_UNAVAILABLE` if some keys are only on members that are down.
   */
  clear(options?: ShardedMapScanOptions): Promise<void>
  /**
   * Backs up all keys with their TTLs, while the map keeps serving. The backup has every key that was acknowledged before
   * the call and has not changed since, even if members join, leave or crash meanwhile.
   *
   * @param target - The path of a file, which is replaced only by a complete backup, or a function that gets the chunks.
   * @throws {HearsayError} `ERR_UNAVAILABLE` if some keys are only on members that are down, or are lost meanwhile;
   *   `ERR_REFUSED` if an empty backup would replace one with keys; `ERR_FILE`; `ERR_DISK_FULL`; `ERR_TIMEOUT`;
   *   `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [shardedMap()] })
   * const { keys } = await node.shardedMap('sessions').backup('sessions.backup')
   */
  backup(target: string | BackupWriter, options?: BackupOptions): Promise<BackupResult>
  /**
   * Verifies a backup, and then adds the keys that the map has lost. Keys expire at their original time. A key that was
   * changed or deleted since the backup stays so, unless `mode` is `'overwrite'`. A recorded logout always wins. The
   * writing is not atomic: run an interrupted restore again.
   *
   * @param source - The path of a file, or a function that returns the chunks. It is read twice.
   * @throws {HearsayError} Before anything changes: `ERR_CORRUPT`; `ERR_BAD_OPTION` for the backup of a store, another
   *   map or another codec; `ERR_NO_SUCH_KEY`; `ERR_NO_SUCH_FILE`; `ERR_UNSUPPORTED`. Later: `ERR_STORE_FULL` once the
   *   keys that fit are written; `ERR_REFUSED` if some keys need `force`, or if it has left keys out and
   *   restored none; `ERR_UNAVAILABLE`; `ERR_FILE`; `ERR_TIMEOUT`;
   *   `ERR_ABORTED`; `ERR_CLOSED`.
   * @example
   * const node = await createNode({ plugins: [shardedMap()] })
   * const plans = node.shardedMap('plans')
   * await plans.set('asha', 'team')
   * await plans.backup('plans.backup')
   * await plans.restore('plans.backup', { mode: 'overwrite', keys: ['asha'] })
   */
  restore(source: string | BackupReader, options?: ShardedMapRestoreOptions): Promise<ShardedMapRestoreResult>
}

/** Options for `keys()`, `entries()`, `size()` and `clear()`. `timeoutMs` applies to each page of about 256 KiB. */
export interface ShardedMapScanOptions extends RequestOptions {
  /** Selects the keys that start with this text. The owners filter their keys, and have to look at all of them. */
  readonly prefix?: string | undefined
}

/** Options for `restore()` on a sharded map. */
export interface ShardedMapRestoreOptions extends Omit<RestoreOptions, 'fromStore' | 'mode'> {
  /**
   * `'merge'` (the default) only adds the keys that the map has lost. `'overwrite'` also undoes the changes and deletions
   * since the backup, except those of sessions and one-time codes.
   */
  readonly mode?: 'merge' | 'overwrite' | undefined
  /** The name of the map that was backed up. Default: the name of this map. */
  readonly fromMap?: string | undefined
  /**
   * Also fills the lost shards that have removed keys since the loss. Without it, `restore()` writes the other keys, and
   * rejects with `ERR_REFUSED`. With `'overwrite'`, it also adds the sessions that `clear()` has ended or that were evicted.
   * Both may undo deletions, and logouts that the map has not recorded. Default: false.
   */
  readonly force?: boolean | undefined
}

/** The outcome of `restore()` on a sharded map. Each selected record counts in `restored`, `deleted` or `skipped`. */
export interface ShardedMapRestoreResult extends Pick<RestoreResult, 'restored' | 'createdAt'> {
  /** The number of sessions that were ended, because the backup has their logout. */
  readonly deleted: number
  /** The number of records that changed no value: they have expired, are already there, or are superseded. */
  readonly skipped: number
  /** How many of the skipped keys were changed, deleted or evicted since the backup. */
  readonly superseded: number
  /** The keys of the backup that the map does not have afterward, by the reason. All but `expired` are `superseded`. */
  readonly leftOut: {
    readonly expired: number
    /** The map has another value. */
    readonly changed: number
    /** The map has deleted or evicted the key. */
    readonly removed: number
    /** A logout has ended the session, or a one-time code was used. */
    readonly loggedOut: number
    /** `clear()` has ended the session. */
    readonly cleared: number
    /** The map cannot tell whether it has removed the key. A restore rejects instead, so only an import has these. */
    readonly uncertain: number
  }
  /** Describes `leftOut` for people, with the options that would add those keys. Empty if nothing was left out. */
  readonly explanation: string
}

/** Options for `set()` on a sharded map. */
export interface ShardedMapSetOptions extends RequestOptions {
  /** How long the key exists, in milliseconds. It does not depend on the members' wall clocks. Default: `Infinity`. */
  readonly ttlMs?: number | undefined
  /** Writes only if the key is absent, is present, or still has the version that `getEntry()` has returned. */
  readonly if?: 'absent' | 'present' | number | undefined
}

/** The result of `getEntry()` on a sharded map. */
export interface ShardedMapEntry<T = unknown> {
  readonly value: T
  /** A number that increases with every change of the key. */
  readonly version: number
  /** The time until the key expires, in milliseconds, or `Infinity`. */
  readonly ttlMs: number
}

/** The events of a sharded map. */
export interface ShardedMapEvents extends HandleEvents {
  /**
   * Emitted when some keys have become empty, because all members that had copies of them are gone. With
   * `requireQuorum: false`, they count as gone after 30 seconds of silence, so they may just be on the other side of a
   * partition. The keys then return when the partition heals. Such a map also emits this when it has emptied the shards
   * that both sides had changed.
   */
  loss: [loss: { readonly members: readonly string[] }]
}
