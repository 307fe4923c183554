import { HearsayError } from 'hearsay-common'
import type { Context } from '../../plugin-api/context.ts'
import type { RpcApi } from '../rpc/index.ts'
import type { StrongOperation, StrongTransaction } from './api.ts'

const METHOD = 'hearsay.strong-store.lost-locks'
/** The shortest wait after a restart. It is Consul's default lock delay, and covers sessions that have no TTL. */
const MIN_WAIT_MS = 15_000
/** The longest TTL of a lease. */
const MAX_WAIT_MS = 604_800_000
const ASK_TIMEOUT_MS = 1000
/** After one of these rpc errors, the member is known not to have the plugin. */
const NOT_A_CLIENT: readonly unknown[] = ['ERR_NO_HANDLER', 'ERR_UNSUPPORTED']
/** The agent's keys for a Consul session, and for a lock that a session holds. */
const SESSION_PREFIX = 'consul/session/'
const HELD_PREFIX = 'consul/held/'
/** An agent's guarded write of its presence is no lock, and the catalog must not wait. */
const PRESENCE_PREFIX = 'presence/'

/** What the server adds to each response, so that its clients can tell its successor. */
export interface LockNotice {
  readonly instance: string
  /** The longest TTL of the locks that this instance of the server has granted. */
  readonly lockTtlMs: number
}

/**
 * Answers a server that asks how long the locks of its predecessors can last. Returns the function that records the
 * notice in a response.
 */
export function witnessLocks(requests: RpcApi): (notice: Partial<LockNotice>) => void {
  let latest: { readonly instance: unknown; readonly waitMs: number } = { instance: undefined, waitMs: 0 }
  let earlierMs = 0
  const waitOf = (instance: unknown): number => Math.max(earlierMs, instance === latest.instance ? 0 : latest.waitMs)
  requests.handle(METHOD, (instance) => String(waitOf(instance)), { codec: 'text' })
  return ({ instance, lockTtlMs }) => {
    earlierMs = waitOf(instance)
    latest = { instance, waitMs: Math.max(MIN_WAIT_MS, toWaitMs(lockTtlMs)) }
  }
}

/**
 * Keeps a server that has started empty from granting a lock while a lock of its predecessor may be in use, like the
 * grace period of an NFS server. Only the members can tell a restart from a first start, so the server asks each once.
 */
export class LostLocks {
  readonly #context: Context
  readonly #requests: RpcApi
  /** The predecessor has renewed no lease since this time. */
  readonly #startedAt: number
  /** For each live member's instance, whether the member has answered. */
  #answers = new Map<string, Promise<boolean>>()
  #waitMs = 0
  #lockTtlMs = 0
  #hasJoined = false

  constructor(context: Context, requests: RpcApi) {
    this.#context = context
    this.#requests = requests
    this.#startedAt = context.host.now()
    void context.joined.then(() => (this.#hasJoined = true))
  }

  get notice(): LockNotice {
    return { instance: this.#context.node.instance, lockTtlMs: this.#lockTtlMs }
  }

  /** Records the TTL of each lease that a transaction uses for a lock or a session. */
  record(transaction: StrongTransaction, ttlOf: (lease: string) => number): void {
    for (const operation of transaction.operations) {
      if (operation.type !== 'put' || operation.lease === undefined) continue
      if (isLock(operation, transaction) || operation.key.startsWith(SESSION_PREFIX))
        this.#lockTtlMs = Math.max(this.#lockTtlMs, ttlOf(operation.lease))
    }
  }

  /** @throws {HearsayError} `ERR_UNAVAILABLE` if a lost lock may still be in use. */
  async assertExpired(): Promise<void> {
    const { host, node, warn } = this.#context
    if (!this.#hasJoined) throw refusal('until its node has joined the cluster')
    const live = node.members().filter(({ self, status }) => !self && status !== 'failed' && status !== 'left')
    this.#answers = new Map(
      live.map(({ name, instance = name }) => [instance, this.#answers.get(instance) ?? this.#ask(name, instance)]),
    )
    const answers = await Promise.all(this.#answers.values())
    const ageMs = host.now() - this.#startedAt
    if (ageMs < this.#waitMs) {
      const seconds = Math.ceil((this.#waitMs - ageMs) / 1000)
      const error = refusal(
        `for ${seconds} more seconds, because a restart has lost its locks: give it a data directory`,
      )
      warn({ code: 'ERR_STRONG_STORE', message: error.message })
      throw error
    }
    const silent = live[answers.indexOf(false)]
    if (silent !== undefined && ageMs < MIN_WAIT_MS) throw refusal(`yet, because ${silent.name} does not respond`)
  }

  async #ask(name: string, instance: string): Promise<boolean> {
    try {
      const options = { codec: 'text', timeoutMs: ASK_TIMEOUT_MS } as const
      const answer = await this.#requests.request(name, METHOD, this.#context.node.instance, options)
      this.#waitMs = Math.max(this.#waitMs, toWaitMs(Number(answer)))
      return true
    } catch (error) {
      if (NOT_A_CLIENT.includes((error as HearsayError).code)) return true
      this.#answers.delete(instance)
      return false
    }
  }
}

/** Returns whether a transaction takes a lock: a guarded `put` with a lease, or a lock of a Consul session. */
export function takesLock(transaction: StrongTransaction): boolean {
  return transaction.operations.some((operation) => isLock(operation, transaction))
}

function isLock(operation: StrongOperation, { guards = [] }: StrongTransaction): boolean {
  if (operation.type !== 'put' || operation.key.startsWith(PRESENCE_PREFIX)) return false
  return operation.key.startsWith(HELD_PREFIX) || (guards.length > 0 && operation.lease !== undefined)
}

function toWaitMs(value: unknown): number {
  return typeof value === 'number' && value > 0 ? Math.min(value, MAX_WAIT_MS) : 0
}

function refusal(reason: string): HearsayError {
  return new HearsayError('ERR_UNAVAILABLE', `the embedded store grants no lock ${reason}`)
}
