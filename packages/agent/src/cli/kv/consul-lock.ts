import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from 'hearsay-common'
import { FENCING_HEADER } from '../../kv/consul-index.ts'
import type { AgentClient, ConsulRequestOptions } from '../agent-client.ts'
import type { ConsulReply } from '../consul-reply.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { followConsul } from '../follow-consul.ts'
import { kvPath, pairsOf } from './kv-client.ts'

/** Consul's clients recognize a KV entry as a lock if its `Flags` field has this value. */
const LOCK_FLAGS = 3304740253564472344n
/**
 * The lock counts as lost if its session cannot be renewed for this long. The user's command then has 3 seconds to
 * stop. This timeout plus those 3 seconds must stay below `SESSION.LockDelay`. Otherwise, another client could take the
 * lock while the command still runs.
 */
const RENEW_TIMEOUT_MS = 10_000
const SESSION = { TTL: '10s', LockDelay: '15s' }
const RETRY_MS = 250
const WAIT_MS = 30_000
const CLEANUP_TIMEOUT_MS = 5000

/** A distributed lock that is compatible with `consul lock`. */
export class ConsulLock {
  readonly key: string
  readonly #client: AgentClient
  readonly #end = new AbortController()
  #session = ''
  #deadline: NodeJS.Timeout | undefined

  constructor(client: AgentClient, prefix: string) {
    this.#client = client
    this.key = `${prefix.split('/').filter(Boolean).join('/')}/.lock`
  }

  get session(): string {
    return this.#session
  }

  /** A signal that aborts when the lock is lost or may have been lost. The abort reason is a {@link CliError}. */
  get signal(): AbortSignal {
    return this.#end.signal
  }

  /** Stops waiting for the lock. */
  cancel(reason: CliError): void {
    this.#end.abort(reason)
  }

  /** Waits for the lock. Returns a fencing token, which is higher than every earlier holder's token. */
  async acquire(name: string, renewTimeoutMs: number = RENEW_TIMEOUT_MS): Promise<bigint> {
    const startedAt = performance.now()
    const body = { Name: name, ...SESSION }
    const created = await this.#client.consul('/v1/session/create', { method: 'PUT', body, signal: this.signal })
    this.#session = created.json<{ ID: string }>().ID
    this.#keepAlive(startedAt, renewTimeoutMs).catch((error: unknown) => this.#lose(errorMessage(error)))
    for (let index: string | undefined; ; ) {
      const read = await this.#tryCall(kvPath(this.key), { query: { index, wait: `${WAIT_MS}ms` }, waitMs: WAIT_MS })
      const [pair] = read === undefined ? [] : pairsOf(this.#client, read)
      if (pair !== undefined && pair.Flags !== LOCK_FLAGS)
        throw new CliError(
          EXIT.refused,
          `${this.key} exists and is not a lock; it may be a semaphore of "consul lock -n"`,
        )
      if (pair?.Session === this.#session) {
        this.#monitor().catch((error: unknown) => this.#lose(errorMessage(error)))
        return BigInt(read?.headers[FENCING_HEADER.toLowerCase()]?.toString() ?? pair.ModifyIndex)
      }
      index = pair?.Session === undefined ? undefined : read?.index
      if (read === undefined || index !== undefined) continue
      const query = { acquire: this.#session, flags: String(LOCK_FLAGS) }
      const written = await this.#tryCall(kvPath(this.key), { method: 'PUT', query })
      if (written?.json() === false) await this.#pause(RETRY_MS) // the lock delay ends without a change to the key
    }
  }

  /** Releases the lock by deleting its key and its session. */
  async release(): Promise<void> {
    this.#end.abort()
    clearTimeout(this.#deadline)
    if (this.#session === '') return
    const options = { signal: AbortSignal.timeout(CLEANUP_TIMEOUT_MS), accept: [404] }
    const path = kvPath(this.key)
    try {
      const [pair] = pairsOf(this.#client, await this.#client.consul(path, options))
      const query = { cas: String(pair?.ModifyIndex) }
      if (pair?.Session === this.#session) await this.#client.consul(path, { ...options, method: 'DELETE', query })
    } finally {
      await this.#client.consul(`/v1/session/destroy/${this.#session}`, { ...options, method: 'PUT' })
    }
  }

  /** Renews the session periodically. Treats the lock as lost after `timeoutMs` without a successful renewal. */
  async #keepAlive(createdAt: number, timeoutMs: number): Promise<void> {
    for (let renewedAt = createdAt; ; ) {
      clearTimeout(this.#deadline)
      const reason = `the session could not be renewed for ${timeoutMs / 1000} seconds`
      this.#deadline = setTimeout(() => this.#lose(reason), Math.max(0, renewedAt + timeoutMs - performance.now()))
      await this.#pause(timeoutMs / 5)
      const startedAt = performance.now()
      const reply = await this.#tryCall(`/v1/session/renew/${this.#session}`, { method: 'PUT' })
      if (reply?.status === 404) return this.#lose('the session was invalidated')
      if (reply !== undefined) renewedAt = startedAt
    }
  }

  async #monitor(): Promise<void> {
    const options = { accept: [404], signal: this.signal, onOutage: () => {} }
    for (;;) {
      try {
        for await (const reply of followConsul(this.#client, kvPath(this.key), options))
          if (pairsOf(this.#client, reply)[0]?.Session !== this.#session)
            return this.#lose('the key was released or deleted')
      } catch {
        await this.#pause(RETRY_MS) // the renewals decide how long an outage may last
      }
    }
  }

  /**
   * Sends a request to the Consul-compatible API. If the agent or its strong store is unreachable, this method waits
   * briefly and returns undefined.
   */
  async #tryCall(path: string, options: ConsulRequestOptions): Promise<ConsulReply | undefined> {
    const reply = await this.#client
      .consul(path, { ...options, accept: [404, 429, 503], signal: this.signal })
      .catch((error: unknown) => {
        const isOutage =
          error instanceof CliError && [EXIT.unreachable, EXIT.timeout].some((code) => code === error.exitCode)
        if (!isOutage) throw error
      })
    if (reply !== undefined && (reply.isOk || reply.status === 404)) return reply
    await this.#pause(RETRY_MS)
    return undefined
  }

  #pause(delayMs: number): Promise<void> {
    return sleep(Math.ceil(delayMs), undefined, { signal: this.signal }).catch(() => this.signal.throwIfAborted())
  }

  #lose(reason: string): void {
    this.#end.abort(new CliError(EXIT.refused, `lost the lock ${this.key}: ${reason}`))
  }
}
