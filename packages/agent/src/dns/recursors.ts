import type { RecordWithTtl } from 'node:dns'
import { Resolver } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Finding, Logger } from 'hearsay'
import { BoundedMap, parseIp } from 'hearsay-common'
import type { DnsSettings } from './dns-options.ts'
import type { Answer } from './message.ts'
import { parseName } from './names.ts'
import { addressRecord, type DnsRecord, TYPE } from './records.ts'

/** The addresses of one host name and family. */
interface Entry {
  records: readonly DnsRecord[]
  expiresAt: number
  /** Whether the last lookup failed. Queries then get the previous records without waiting (RFC 8767). */
  hasFailed: boolean
  lookup?: Promise<unknown> | undefined
}

/** An SRV answer is useful without the addresses of its targets, so it waits only briefly. */
const WAIT_MS = { answers: 2000, additional: 250 } as const
const NEXT_QUERY_MS = 500
const ABSENT: readonly unknown[] = ['ENOTFOUND', 'ENODATA']
const MAX_WAITING_QUERIES = 1024
const MAX_LOOKUPS = 256
const MAX_ENTRIES = 4096
const MAX_TARGETS = 32
const MAX_ADDRESSES = 32
const MIN_CACHE_MS = 1000
const MAX_TTL_SECONDS = 300
const WARNING_INTERVAL_MS = 60_000
/** How long a failed lookup is reported if the name is not looked up again. */
const REPORTED_MS = 60_000

/**
 * Adds the addresses of external host names to DNS answers. The names come from the catalog and never from a query, so
 * the agent cannot be an open resolver. Lookups do not use the thread pool.
 */
export class Recursors {
  /** One per recursor, because a resolver does not try its next server after SERVFAIL or REFUSED. */
  readonly #resolvers: Resolver[]
  readonly #entries = new BoundedMap<string, Entry>(MAX_ENTRIES)
  readonly #domain: string
  readonly #logger: Logger | undefined
  #waiting = 0
  #lookups = 0
  #nextWarningAt = 0
  #lastFailure: { readonly host: string; readonly entry: Entry } | undefined

  constructor({ recursors, domain }: DnsSettings, logger?: Logger) {
    this.#resolvers = recursors.map((recursor) => {
      const resolver = new Resolver({ timeout: WAIT_MS.answers, tries: 1 })
      resolver.setServers([recursor])
      return resolver
    })
    this.#domain = domain
    this.#logger = logger
  }

  /** Completes the answer to a query of `type`. It never rejects: an address that is not known in time is left out. */
  complete<T extends Answer>(answer: T, type: number): T | Promise<T> {
    if (type === TYPE.CNAME) return answer
    const section = type === TYPE.SRV ? 'additional' : 'answers'
    const families = type === TYPE.A || type === TYPE.AAAA ? [type] : [TYPE.A, TYPE.AAAA]
    const targets = new Set(answer.answers?.flatMap(({ target }) => target?.toLowerCase() ?? []))
    const hosts = [...targets].filter((host) => parseName(host, this.#domain).kind === 'foreign').slice(0, MAX_TARGETS)
    if (hosts.length === 0) return answer
    const entries = hosts.flatMap((host) => families.map((family) => this.#entry(host, family)))
    const finish = (): T => ({ ...answer, [section]: withAddresses(answer[section] ?? [], entries) })
    const lookups = entries.flatMap(({ lookup, hasFailed }) => (hasFailed ? [] : (lookup ?? [])))
    if (lookups.length === 0 || this.#waiting >= MAX_WAITING_QUERIES) return finish()
    this.#waiting++
    const done = Promise.all(lookups).finally(() => this.#waiting--)
    return Promise.race([done, sleep(WAIT_MS[section], undefined, { ref: false })]).then(finish)
  }

  /** Reports the latest failed lookup, until it succeeds. */
  findings(): Finding[] {
    const { host, entry } = this.#lastFailure ?? {}
    if (!entry?.hasFailed || performance.now() > entry.expiresAt + REPORTED_MS) return []
    const advice = 'check the name servers in "recursors"; DNS answers have the last known addresses meanwhile'
    return [{ code: 'ERR_NAME_SERVER', message: `the recursors do not resolve ${host}`, advice }]
  }

  /** Cancels the running lookups. */
  cancel(): void {
    for (const resolver of this.#resolvers.splice(0)) resolver.cancel()
  }

  #entry(host: string, type: number): Entry {
    const key = `${type} ${host}`
    const entry = this.#entries.get(key) ?? { records: [], expiresAt: 0, hasFailed: false }
    if (entry.lookup !== undefined || performance.now() < entry.expiresAt) return entry
    this.#entries.set(key, entry)
    if (this.#lookups >= MAX_LOOKUPS) this.#warn(host, 'too many lookups')
    else entry.lookup = this.#refresh(entry, host, type).finally(() => (entry.lookup = undefined))
    return entry
  }

  async #refresh(entry: Entry, host: string, type: number): Promise<void> {
    let seconds = 0
    this.#lookups++
    try {
      const all = await this.#ask(host, type)
      const found = all.slice(0, MAX_ADDRESSES)
      entry.records = found
        .map(({ address }) => addressRecord(host, 0, parseIp(address) as Uint8Array))
        .filter((record) => TYPE[record.type] === type)
      entry.hasFailed = false
      if (found.length > 0) seconds = Math.min(MAX_TTL_SECONDS, ...found.map(({ ttl }) => ttl || 0))
    } catch (error) {
      const [{ code } = {}] = ((error as Partial<AggregateError>).errors ?? [error]) as Partial<NodeJS.ErrnoException>[]
      entry.hasFailed = true
      if (this.#resolvers.length > 0) this.#warn(host, code)
    }
    this.#lookups--
    if (entry.hasFailed) this.#lastFailure = { host, entry }
    entry.expiresAt = performance.now() + Math.max(MIN_CACHE_MS, 1000 * seconds)
  }

  /** Asks each recursor up to twice, in turn. The first answer counts, also if later queries have been sent by then. */
  async #ask(host: string, type: number): Promise<RecordWithTtl[]> {
    const queries: Promise<RecordWithTtl[]>[] = []
    for (let i = 0; i < 2 * this.#resolvers.length; i++) {
      const resolver = this.#resolvers[i % this.#resolvers.length] as Resolver
      const query = resolver[type === TYPE.A ? 'resolve4' : 'resolve6'](host, { ttl: true })
      queries.push(
        query.catch((error: NodeJS.ErrnoException) => (ABSENT.includes(error.code) ? [] : Promise.reject(error))),
      )
      const answer = await Promise.race([Promise.any(queries), sleep(NEXT_QUERY_MS, undefined, { ref: false })]).catch(
        () => {},
      )
      if (answer) return answer
    }
    return Promise.any(queries)
  }

  #warn(host: string, reason: string | undefined): void {
    if (performance.now() < this.#nextWarningAt) return
    this.#nextWarningAt = performance.now() + WARNING_INTERVAL_MS
    this.#logger?.warn(
      { host, reason },
      'a host name cannot be resolved, so its addresses may be stale: check "recursors"',
    )
  }
}

/** Inserts the addresses before any TXT records, which a response that is too large may lose. */
function withAddresses(records: readonly DnsRecord[], entries: readonly Entry[]): DnsRecord[] {
  const all = [...records, ...entries.flatMap((entry) => entry.records)]
  return all.sort((a, b) => Number(a.type === 'TXT') - Number(b.type === 'TXT'))
}
