import { setTimeout as sleep } from 'node:timers/promises'
import type { Catalog, CatalogView, StrongEntry, StrongStore } from 'hearsay/plugins'
import { KEYS, restartPolicy } from '../strong/catalog-keys.ts'
import { type Session, type Sessions, type SessionSettings, toSession, validKey } from './sessions.ts'
import { FOLDERS, judgeKey, readAll } from './strong-reader.ts'

const PRESENCE_TTL_MS = 5000
const PRESENCE_INTERVAL_MS = 1500
const RETRY_MS = 1000

/**
 * Returns why a session must be invalidated, such as a missing node or a critical health check. Returns undefined if
 * the session is valid.
 */
export function bindingProblem(
  view: CatalogView,
  session: Omit<SessionSettings, 'graceMs'>,
  mayRead = (_resource: 'node' | 'service', _name: string): boolean => true,
): string | undefined {
  const node = view.node(session.node)
  if (node === undefined) return 'Missing node registration'
  const checks = [
    ...node.checks.filter(({ id }) => id === 'serfHealth' || mayRead('node', node.name)),
    ...view.instancesOn(node.name).flatMap((instance) => (mayRead('service', instance.name) ? instance.checks : [])),
  ]
  for (const id of [...session.checks, ...session.nodeChecks, ...session.serviceChecks]) {
    const check = checks.find((candidate) => candidate.id === id)
    if (check === undefined) return `Missing check '${id}' registration`
    if (check.status === 'critical') return `Check '${id}' is in critical state`
  }
  return undefined
}

/**
 * Invalidates a session when its node is gone or one of its checks is critical. Also releases the locks of expired
 * sessions.
 *
 * Each agent monitors its own sessions. It monitors another agent's sessions only after that agent's lease in the
 * strong store has expired. Without this rule, a partitioned agent would see all other nodes as failed, and would end
 * their sessions.
 *
 * If this agent has never seen a session's node, it asks the strong store whether that node is gone.
 */
export class SessionMonitor {
  readonly #store: StrongStore
  readonly #sessions: Sessions
  readonly #catalog: Catalog
  readonly #agent: string
  readonly #signal: AbortSignal
  /** The sessions in the strong store's `session` folder, by id. */
  readonly #known = new Map<string, Session>()
  readonly #keys = new Set<string>()
  readonly #ending = new Set<string>()
  /** A session is added to this set once this agent has seen the session's node in the catalog. */
  readonly #seen = new WeakSet<Session>()
  /**
   * For each node, how long it has been absent from the strong store, in milliseconds. Negative if the node is present.
   */
  readonly #absences = new Map<string, number>()
  #lease: string | undefined
  #announcing: Promise<void> | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(store: StrongStore, sessions: Sessions, catalog: Catalog, agent: string, signal: AbortSignal) {
    this.#store = store
    this.#sessions = sessions
    this.#catalog = catalog
    this.#agent = agent
    this.#signal = signal
  }

  /** This agent's restart grace period. */
  get graceMs(): number {
    return restartPolicy(this.#catalog).graceMs
  }

  /** Runs until the signal aborts. */
  async run(): Promise<void> {
    const unsubscribe = this.#catalog.view.subscribe((changed) =>
      this.#review(({ node }) => changed.has(`node:${node}`)),
    )
    while (!this.#signal.aborted) {
      await this.#follow().catch(() => {}) // requests report an unreachable store
      await this.#pause(RETRY_MS)
    }
    unsubscribe()
    clearInterval(this.#timer)
  }

  /** Writes this agent's presence key to the strong store, and keeps renewing the key's lease. */
  async announce(): Promise<void> {
    if (this.#signal.aborted) return
    this.#timer ??= setInterval(() => void this.#renew().catch(() => {}), PRESENCE_INTERVAL_MS).unref()
    if (this.#lease === undefined) await this.#renew()
  }

  #renew(): Promise<void> {
    const renew = async (): Promise<void> => {
      const isPresent = this.#keys.has(judgeKey(this.#agent))
      if (this.#lease !== undefined && (await this.#store.renewLease(this.#lease)) && isPresent) return
      const { id: lease } = await this.#store.grantLease(PRESENCE_TTL_MS)
      await this.#store.transact({
        operations: [{ type: 'put', key: judgeKey(this.#agent), value: Buffer.of(), lease }],
      })
      this.#lease = lease
    }
    this.#announcing ??= renew().finally(() => (this.#announcing = undefined))
    return this.#announcing
  }

  async #follow(): Promise<void> {
    const range = { prefix: FOLDERS.session }
    await this.#catalog.ready({ signal: this.#signal })
    const { entries, revision } = await this.#store.read(range)
    this.#known.clear()
    this.#keys.clear()
    for (const entry of entries) this.#update(entry.key, entry)
    this.#review(() => true)
    for await (const batch of this.#store.watch(range, { afterRevision: revision, signal: this.#signal })) {
      for (const { key, entry } of batch) this.#update(key, entry)
      const changed = new Set(batch.map(({ key }) => key.slice(FOLDERS.session.length).replace(/\/valid$/, '')))
      this.#review(({ id, agent }) => changed.has(id) || changed.has(`@${agent}`))
    }
  }

  #update(key: string, entry: StrongEntry | undefined): void {
    if (entry === undefined) {
      this.#keys.delete(key)
      this.#known.delete(key.slice(FOLDERS.session.length))
    } else if (entry.value.length === 0) this.#keys.add(key)
    else {
      const session = toSession(entry)
      this.#known.set(session.id, session)
      if (session.agent === this.#agent) this.announce().catch(() => {})
    }
  }

  #review(isAffected: (session: Session) => boolean): void {
    for (const session of this.#known.values())
      if (isAffected(session) && !this.#ending.has(session.id) && this.#mustEnd(session)) void this.#end(session)
  }

  #mustEnd(session: Session): boolean {
    if (this.#signal.aborted) return false
    if (!this.#keys.has(validKey(session.id))) return true
    if (this.#catalog.view.node(session.node) !== undefined) this.#seen.add(session)
    if (!this.#isJudge(session)) return false
    if (this.#seen.has(session)) return bindingProblem(this.#catalog.view, session) !== undefined
    if (!this.#absences.has(session.node)) void this.#measureAbsence(session.node)
    return (this.#absences.get(session.node) ?? -1) >= session.graceMs
  }

  #isJudge({ agent }: Session): boolean {
    return agent === this.#agent || !this.#keys.has(judgeKey(agent))
  }

  /**
   * Polls the strong store to measure how long a node's entry has been missing. A failed read restarts the measurement,
   * so a store outage does not count.
   */
  async #measureAbsence(node: string): Promise<void> {
    const ranges = [KEYS.presence, KEYS.external].map((folder) => ({ key: folder + node }))
    const isWaiting = (session: Session): boolean =>
      session.node === node && this.#isJudge(session) && !this.#seen.has(session)
    this.#absences.set(node, -RETRY_MS)
    for (let absentMs = -RETRY_MS; !this.#signal.aborted && [...this.#known.values()].some(isWaiting); ) {
      const read = await readAll(this.#store, ranges).catch(() => undefined)
      absentMs = read?.entries.size === 0 ? absentMs + RETRY_MS : -RETRY_MS
      this.#absences.set(node, absentMs)
      this.#review(isWaiting)
      await this.#pause(RETRY_MS)
    }
    this.#absences.delete(node)
  }

  /**
   * Ends a session. If another agent created the session, this agent waits for a random delay first. The delay keeps
   * several agents from ending the session at the same time.
   */
  async #end(session: Session): Promise<void> {
    const isOwn = session.agent === this.#agent
    this.#ending.add(session.id)
    if (!isOwn) await this.#pause(RETRY_MS * (0.25 + Math.random()))
    const isDue = (): boolean => !this.#signal.aborted && (isOwn || this.#mustEnd(session))
    while (this.#known.has(session.id) && isDue())
      await this.#sessions.destroy(session).then(
        () => this.#known.delete(session.id),
        () => this.#pause(RETRY_MS),
      )
    this.#ending.delete(session.id)
  }

  #pause(delayMs: number): Promise<void> {
    return sleep(Math.ceil(delayMs), undefined, { ref: false })
  }
}
