import { errorMessage, HearsayError } from 'hearsay-common'
import { setTimeout } from 'hearsay-common/node'
import {
  type ChangeBatch,
  compacted,
  type StrongBackend,
  type StrongChange,
  type StrongEntry,
  type StrongGuard,
  type StrongLease,
  type StrongOperation,
  type StrongRange,
  type StrongResult,
  type StrongStatus,
  type StrongTransaction,
} from '../../features/strong-store/index.ts'
import { type Gateway, OversizedResponse } from './gateway.ts'

/**
 * How often a watch checks that its etcd member is still up. The check is needed because a watch is also silent when no
 * key changes.
 */
const PROBE_INTERVAL_MS = 3000
const MAX_READ_BYTES = 100_663_296
/** The number of entries in the first page of a read that is too large for one response. */
const FIRST_PAGE_ENTRIES = 256
/** After a page of less than this size, the next page has twice as many entries. */
const SMALL_PAGE_BYTES = 1_048_576
/** etcd's refusals of a call that needs the root role, or a login. */
const DENIAL = /(permission denied|user name is empty)$/

type Get = Extract<StrongOperation, { readonly type: 'get' }>

// etcd's messages in JSON: bytes are base64, 64-bit integers are strings, and fields with default values are left out.
interface KeyValue {
  readonly key: string
  readonly value?: string
  readonly create_revision?: string
  readonly mod_revision: string
  readonly lease?: string
}

interface RangeResponse {
  readonly kvs?: readonly KeyValue[]
  readonly more?: boolean
}

interface MemberList {
  readonly header?: { readonly member_id: string }
  readonly members: readonly { readonly ID: string; readonly peerURLs: readonly string[] }[]
}

interface TxnResponse {
  readonly header: { readonly revision: string }
  readonly succeeded?: boolean
  readonly responses?: readonly { readonly response_range?: RangeResponse }[]
}

interface WatchResponse {
  readonly header?: { readonly revision?: string }
  readonly created?: boolean
  /** Whether the next response continues this one, possibly within a transaction. */
  readonly fragment?: boolean
  readonly canceled?: boolean
  readonly cancel_reason?: string
  readonly compact_revision?: string
  readonly events?: readonly { readonly type?: 'DELETE'; readonly kv: KeyValue }[]
}

/** Translates strong store calls into etcd API calls. It keeps using the same etcd member until a call fails. */
export class EtcdBackend implements StrongBackend {
  readonly #members: readonly Gateway[]
  readonly #prefix: string
  #current = 0

  constructor(members: readonly Gateway[], prefix: string) {
    this.#members = members
    this.#prefix = prefix
  }

  transact({ guards = [], operations }: StrongTransaction, signal: AbortSignal): Promise<StrongResult> {
    return this.#attempt(async (member) => {
      try {
        return await this.#transact(member, guards, operations, signal)
      } catch (error) {
        if (!(error instanceof OversizedResponse) || !operations.every(isGet)) throw error
        if (error.bytes > MAX_READ_BYTES)
          throw member.error('ERR_TOO_LARGE', 'the result exceeds 96 MiB: read a longer prefix')
        const { succeeded, revision } = await this.#transact(member, guards, [], signal)
        const results: StrongEntry[][] = []
        for (const get of succeeded ? operations : [])
          results.push(await this.#readPages(member, get, revision, signal))
        return { succeeded, revision, results }
      }
    })
  }

  async #transact(
    member: Gateway,
    guards: readonly StrongGuard[],
    operations: readonly StrongOperation[],
    signal: AbortSignal,
  ): Promise<StrongResult> {
    const compare = guards.map((guard) => this.#compare(guard))
    const success = operations.map((operation) => this.#operation(operation))
    // Without any operation, etcd would check the guards against a member's possibly stale copy.
    const failure = success.length > 0 ? [] : [{ request_range: this.#emptyRead() }]
    const response = await member.call<TxnResponse>('kv/txn', { compare, success, failure }, signal)
    const { succeeded = false, responses = [] } = response
    const results = responses.map(({ response_range }) => (response_range?.kvs ?? []).map((kv) => this.#entry(kv)))
    return { succeeded, revision: Number(response.header.revision), results: succeeded ? results : [] }
  }

  /** Reads a range as it was at `revision`, in pages that fit through the gateway. */
  async #readPages(member: Gateway, get: Get, revision: number, signal: AbortSignal): Promise<StrongEntry[]> {
    const entries: StrongEntry[] = []
    for (let pageEntries = FIRST_PAGE_ENTRIES; ; ) {
      const limit = Math.min(pageEntries, (get.limit ?? Infinity) - entries.length)
      const request = { ...this.#get({ ...get, limit, after: entries.at(-1)?.key ?? get.after }), revision }
      try {
        const { kvs = [], more = false } = await member.call<RangeResponse>('kv/range', request, signal)
        for (const kv of kvs) entries.push(this.#entry(kv))
        if (!more || entries.length === get.limit) return entries
        if (kvs.reduce((sum, { key, value = '' }) => sum + key.length + value.length, 0) < SMALL_PAGE_BYTES)
          pageEntries *= 2
      } catch (error) {
        if (!(error instanceof OversizedResponse)) throw error
        if (limit === 1) throw member.error('ERR_TOO_LARGE', 'a value is too large for its JSON gateway: upgrade etcd')
        pageEntries = Math.ceil(limit / 4)
      }
    }
  }

  grantLease(ttlMs: number, signal: AbortSignal): Promise<StrongLease> {
    return this.#attempt(async (member) => {
      const request = { TTL: Math.ceil(ttlMs / 1000) }
      const { ID, TTL } = await member.call<{ ID: string; TTL: string }>('lease/grant', request, signal)
      return { id: ID, ttlMs: Number(TTL) * 1000 }
    })
  }

  renewLease(id: string, signal: AbortSignal): Promise<boolean> {
    return this.#attempt(async (member) => {
      // A renewal does not go through Raft, so a deposed leader would confirm it. After a linearizable read, any newer
      // leader was elected during this call, and has restarted the time to live itself.
      await this.#revision(member, signal)
      const { TTL = 0 } = await member.call<{ TTL?: string }>('lease/keepalive', { ID: id }, signal)
      return Number(TTL) > 0
    })
  }

  async revokeLease(id: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#attempt((member) => member.call('lease/revoke', { ID: id }, signal))
    } catch (error) {
      if ((error as HearsayError).code !== 'ERR_NO_SUCH_LEASE') throw error
    }
  }

  async status(signal: AbortSignal): Promise<StrongStatus> {
    let status = await this.#status(signal)
    // A member that knows no leader may only be partitioned from the others.
    for (let left = this.#members.length - 1; left > 0 && status.leader === undefined && !signal.aborted; left--)
      status = await this.#status(signal).catch(() => status)
    return status
  }

  #status(signal: AbortSignal): Promise<StrongStatus> {
    return this.#attempt(async (member) => {
      const [status, list] = await Promise.all([
        member.call<{ leader?: string }>('maintenance/status', {}, signal).catch(ignoreDenial),
        member.call<MemberList>('cluster/member/list', {}, signal).catch(ignoreDenial),
      ])
      const self = list?.header?.member_id ?? ''
      const { members } = list ?? { members: [{ ID: status?.leader ?? self, peerURLs: [member.host] }] }
      // Some releases reserve the status for root. A member that can serve a read then stands in for the leader.
      const leader = status === undefined ? ((await this.#hasLeader(member, signal)) ? self : undefined) : status.leader
      if (leader === undefined) this.#abandon(member)
      const peers = new Map(members.map(({ ID, peerURLs }) => [ID, peerURLs[0]?.replace(/^\w+:\/\//, '') ?? '']))
      return { leader: leader === undefined ? undefined : peers.get(leader), peers: [...peers.values()].sort() }
    })
  }

  async #hasLeader(member: Gateway, signal: AbortSignal): Promise<boolean> {
    try {
      await this.#revision(member, signal)
      return true
    } catch (error) {
      if (errorMessage(error).endsWith('no leader')) return false
      throw error
    }
  }

  async *watch(range: StrongRange, afterRevision: number, outer: AbortSignal): AsyncGenerator<ChangeBatch> {
    const member = this.#members[this.#current] as Gateway
    const stream = new AbortController()
    const abort = (): void => stream.abort()
    let isProbing = true
    const probe = (): void => {
      if (isProbing) return abort()
      isProbing = true
      prober = setTimeout(probe, PROBE_INTERVAL_MS)
      this.#revision(member, stream.signal).then(() => (isProbing = false), abort)
    }
    let prober = setTimeout(probe, PROBE_INTERVAL_MS)
    outer.addEventListener('abort', abort)
    try {
      if ((await this.#revision(member, stream.signal)) < afterRevision) throw compacted(afterRevision)
      isProbing = false
      // It starts one revision early: etcd omits the deletions of the revision at which it was compacted (etcd#18089).
      const create_request = {
        ...this.#range(range),
        start_revision: Math.max(1, afterRevision),
        fragment: true,
        progress_notify: true,
      }
      let unfinished: StrongChange[] = []
      for await (const response of member.stream<WatchResponse>('watch', { create_request }, stream.signal)) {
        if (response.compact_revision !== undefined) throw compacted(afterRevision)
        if (response.canceled === true) throw member.failure({ code: 7, message: response.cancel_reason ?? 'canceled' })
        const received = (response.events ?? [])
          .map(({ type, kv }): StrongChange => {
            const entry = this.#entry(kv)
            return { key: entry.key, revision: entry.modRevision, entry: type === 'DELETE' ? undefined : entry }
          })
          .filter(({ revision }) => revision > afterRevision)
        const all = [...unfinished, ...received]
        const lastRevision = response.fragment === true ? all.at(-1)?.revision : undefined
        const changes = all.filter(({ revision }) => revision !== lastRevision)
        unfinished = all.slice(changes.length)
        // Progress lets a quiet watch resume after etcd has compacted the revision at which the watch began.
        const isProgress = response.created !== true && response.events === undefined
        const progress = isProgress ? Number(response.header?.revision ?? 0) : afterRevision
        yield { revision: changes.at(-1)?.revision ?? progress, changes }
      }
    } catch (error) {
      if (error instanceof OversizedResponse) throw compacted(afterRevision) // a retry would get the same response
      if (!outer.aborted) this.#abandon(member)
      throw error
    } finally {
      prober.close()
      outer.removeEventListener('abort', abort)
      abort()
    }
  }

  close(): void {
    for (const member of this.#members) member.close()
  }

  async #attempt<T>(send: (member: Gateway) => Promise<T>): Promise<T> {
    const member = this.#members[this.#current] as Gateway
    try {
      return await send(member)
    } catch (cause) {
      const error = cause instanceof HearsayError ? cause : member.error('ERR_OUTCOME_UNKNOWN', 'unexpected response')
      if (error.code === 'ERR_UNAVAILABLE' || error.code === 'ERR_OUTCOME_UNKNOWN') this.#abandon(member)
      throw error
    }
  }

  #abandon(member: Gateway): void {
    if (this.#members[this.#current] === member) this.#current = (this.#current + 1) % this.#members.length
  }

  /** Returns the current revision, from a linearizable read. */
  async #revision(member: Gateway, signal: AbortSignal): Promise<number> {
    const { header } = await member.call<Partial<TxnResponse>>('kv/range', this.#emptyRead(), signal)
    if (header === undefined) throw member.error('ERR_UNAVAILABLE', 'unexpected response')
    return Number(header.revision)
  }

  #emptyRead(): object {
    return { ...this.#range({ key: '\0' }), count_only: true }
  }

  #range(range: StrongRange): { key: string; range_end?: string } {
    if ('key' in range) return { key: Buffer.from(this.#prefix + range.key).toString('base64') }
    const bytes = Buffer.from(this.#prefix + range.prefix)
    if (bytes.length === 0) return { key: 'AA==', range_end: 'AA==' } // a zero byte twice means all keys
    const key = bytes.toString('base64')
    bytes[bytes.length - 1] = (bytes.at(-1) as number) + 1 // UTF-8 has no byte 255
    return { key, range_end: bytes.toString('base64') }
  }

  #compare(guard: StrongGuard): object {
    const range = this.#range(guard)
    if ('prefix' in guard) return { ...range, target: 'MOD', result: 'LESS', mod_revision: guard.maxModRevision + 1 }
    if ('modRevision' in guard) return { ...range, target: 'MOD', result: 'EQUAL', mod_revision: guard.modRevision }
    return { ...range, target: 'CREATE', result: 'EQUAL', create_revision: guard.createRevision }
  }

  #operation(operation: StrongOperation): object {
    if (operation.type === 'get') return { request_range: this.#get(operation) }
    const range = this.#range(operation)
    if (operation.type === 'delete') return { request_delete_range: range }
    return { request_put: { ...range, value: Buffer.from(operation.value).toString('base64'), lease: operation.lease } }
  }

  #get(get: Get): object {
    const range = this.#range(get)
    const { key } = get.after === undefined ? range : this.#range({ key: `${get.after}\0` })
    return { ...range, key, limit: get.limit, keys_only: get.keysOnly }
  }

  #entry({ key, value = '', create_revision, mod_revision, lease }: KeyValue): StrongEntry {
    return {
      key: Buffer.from(key, 'base64').toString().slice(this.#prefix.length),
      value: new Uint8Array(Buffer.from(value, 'base64')),
      createRevision: Number(create_revision),
      modRevision: Number(mod_revision),
      lease,
    }
  }
}

function isGet(operation: StrongOperation): operation is Get {
  return operation.type === 'get'
}

function ignoreDenial(error: unknown): undefined {
  if (!DENIAL.test(errorMessage(error))) throw error
  return undefined
}
