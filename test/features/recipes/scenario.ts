import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from 'hearsay'
import { store } from 'hearsay/plugins'
import type { Client } from 'pg'
import { waitUntil } from '../../support/wait-until.ts'
import type { Deployment, Host } from './deployment.ts'

const CLIENTS = 4
const PAGES_PER_CLIENT = 8

/** Each insert takes 20 ms, so that handlers are in a query during a handover. An abandoned one outlasts the delay. */
export const SCHEMA = `
  CREATE TABLE visits (page text);
  CREATE FUNCTION slow() RETURNS trigger AS $$
    BEGIN PERFORM pg_sleep(CASE WHEN NEW.page LIKE '%abandoned%' THEN 3.5 ELSE 0.02 END); RETURN NEW; END
  $$ LANGUAGE plpgsql;
  CREATE TRIGGER slow BEFORE INSERT ON visits FOR EACH ROW EXECUTE FUNCTION slow()`

/** Deploys a recipe under load, and then loses its work and its state on purpose. */
export class Scenario {
  readonly problems: string[] = []
  requests = 0
  readonly #deployment: Deployment
  readonly #db: Client
  readonly #state: 'counts' | 'flag'
  readonly #counts = new Map<string, number>()

  /** @param state - What the recipe answers with: a page's count from its ring, or a flag from its store. */
  constructor(deployment: Deployment, db: Client, state: 'counts' | 'flag') {
    this.#deployment = deployment
    this.#db = db
    this.#state = state
  }

  /** Starts all hosts, and replaces one after another. Each stops while the handler of a gone client is running. */
  async deploy(): Promise<void> {
    const deployment = this.#deployment
    await Promise.all(deployment.hosts.map((host) => deployment.start(host)))
    if (this.#state === 'flag') await this.#setFlag()
    const done = new AbortController()
    const clients = Array.from({ length: CLIENTS }, async (_, client) => {
      for (let i = 0; !done.signal.aborted; i++) {
        await this.#visit(`page-${client}-${i % PAGES_PER_CLIENT}`)
        await sleep(20)
      }
    })
    try {
      const isLoaded = (): boolean => this.#counts.size === CLIENTS * PAGES_PER_CLIENT
      await waitUntil('every page has been visited', isLoaded, { seen: () => this.problems[0] })
      for (const [i, host] of deployment.hosts.entries()) {
        await this.#abandon(host, `abandoned-${i}`)
        await this.#expectExit(host, 0, 'during the deploy')
        await deployment.start(host)
      }
    } finally {
      done.abort()
      await Promise.all(clients)
    }
    for (const page of [...this.#counts.keys()]) await this.#visit(page)
    const rows = await this.#count('visits')
    if (rows !== this.requests) this.problems.push(`${this.requests} requests have left ${rows} rows`)
  }

  /** Stops the first host while its request waits for a lock that outlasts the shutdown. */
  async loseRequest(): Promise<void> {
    const host = this.#deployment.hosts[0] as Host
    await this.#db.query('BEGIN; LOCK TABLE visits')
    this.#deployment.send(host, '/visits/blocked')
    const waiting = "pg_locks WHERE NOT granted AND relation = 'visits'::regclass"
    await waitUntil('a request waits for the lock', async () => (await this.#count(waiting)) > 0)
    await this.#expectExit(host, 1, 'with a request that was cut off')
    await this.#db.query('ROLLBACK')
  }

  /** Stops all running hosts at once, so that none can hand off its state. */
  async loseState(): Promise<void> {
    const running = this.#deployment.hosts.filter(({ process }) => process?.child.exitCode === null)
    const exits = await Promise.all(running.map((host) => this.#deployment.stop(host)))
    // A host that has handed its state to a slower one has lost nothing.
    if (!exits.some(({ code }) => code === 1) || exits.some(({ code }) => code !== 0 && code !== 1))
      this.problems.push(`the state was lost, but the hosts ended with ${JSON.stringify(exits)}`)
  }

  async #visit(page: string): Promise<void> {
    this.requests++
    const count = (this.#counts.get(page) ?? 0) + 1
    try {
      const answer = await this.#deployment.post(`/visits/${page}`)
      const expected = this.#state === 'flag' ? 'beta' : `${count}`
      if (answer !== expected) this.problems.push(`lost state: ${page} got ${answer} instead of ${expected}`)
      this.#counts.set(page, Number(answer) || count)
    } catch (error) {
      this.problems.push(`failed request: ${String(error)}`)
    }
  }

  /** Sends a slow request, and closes its connection once its query is running. */
  async #abandon(host: Host, page: string): Promise<void> {
    const sent = this.#deployment.send(host, `/visits/${page}`)
    const slow = `pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'
      AND clock_timestamp() - query_start > '0.1 s'`
    const hasBegun = async (): Promise<boolean> =>
      (await this.#count(slow)) + (await this.#count(`visits WHERE page LIKE '%${page}'`)) > 0
    await waitUntil('the slow query has begun', hasBegun)
    sent.destroy()
    this.requests++
    this.#counts.set(page, 1)
  }

  async #expectExit(host: Host, expected: number, when: string): Promise<void> {
    const { code, output } = await this.#deployment.stop(host)
    if (code !== expected) this.problems.push(`a host exited with ${code} ${when}: ${output}`)
  }

  /** Sets the flag from a member that then leaves, so that only the hosts have it. */
  async #setFlag(): Promise<void> {
    const { hosts, key } = this.#deployment
    const join = hosts.map(({ gossip }) => gossip)
    await using node = await createNode({ name: 'operator', bind: '127.0.0.1:0', join, key, plugins: [store()] })
    const flags = await node.store<boolean>('flags', { codec: 'json' })
    await flags.ready()
    await flags.set('beta', true, { replicas: hosts.length + 1 })
  }

  async #count(rows: string): Promise<number> {
    return Number((await this.#db.query<{ count: string }>(`SELECT count(*) FROM ${rows}`)).rows[0]?.count)
  }
}
