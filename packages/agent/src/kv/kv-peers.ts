import { randomUUID } from 'node:crypto'
import { HearsayError } from 'hearsay'
import type { Plugin, PluginContext } from 'hearsay/plugin-api'
import { rpc, type StrongStore } from 'hearsay/plugins'

/** The store id that an agent reports if its KV data is in the gossip store. */
const GOSSIP = 'gossip'
const IDENTITY_KEY = 'consul/id'
const METHOD = 'hearsay.agent.kv'
const MAX_IDENTITY_BYTES = 64
const INTERVAL_MS = 10_000
const TIMEOUT_MS = 8000
const ADVICE = 'Give all agents the same --strong-store and etcd prefix: keys and locks are not shared between stores'

/**
 * Warns when agents keep their KV data in different stores. Each agent that has a strong store compares store ids with
 * the previous agent and the next agent, in name order. One that finds another strong store compares with all agents,
 * so that none of them keeps granting locks.
 */
class KvPeers {
  readonly #context: PluginContext
  readonly #request: (member: string, identity: string) => Promise<Uint8Array>
  /** The members that are known not to be hearsay agents, such as Serf agents and applications. */
  readonly #notAgents = new Set<string>()
  readonly #mismatches = new Map<string, { readonly message: string; readonly isRival: boolean }>()
  #timer: NodeJS.Timeout | undefined
  #neighbors = ''
  /**
   * Whether this agent has compared its KV store's identity with every other agent's since the members last changed.
   */
  #hasAskedAll = false

  constructor(context: PluginContext) {
    const calls = context.use(rpc())
    this.#context = context
    this.#request = (member, identity) => calls.request(member, METHOD, identity, { timeoutMs: TIMEOUT_MS })
    calls.handle(METHOD, async (payload, { from }) => {
      const own = await this.#identify()
      this.#compare(from, own, readIdentity(payload))
      return own
    })
    context.onEvent((event) => {
      if (event.type !== 'join' && event.type !== 'update' && event.type !== 'leave' && event.type !== 'fail') return
      this.#hasAskedAll = false
      const { name } = event.member
      this.#notAgents.delete(name)
      if (event.type === 'leave' || event.type === 'fail') this.#mismatches.delete(name)
      else if (this.rival !== undefined || this.#mismatches.has(name))
        void this.#identify().then((own) => this.#askFirst([name], own)) // it may have restarted
      if (this.#timer !== undefined && this.#affectsNeighbors(name)) void this.#askNeighbors()
    })
    context.diagnose(() =>
      Array.from(this.#mismatches.values(), ({ message }) => ({ code: 'ERR_KV_SPLIT', message, advice: ADVICE })),
    )
    context.hook('start', () => void context.node.seedsTried.then(() => this.#start()))
    context.hook('close', () => clearInterval(this.#timer))
  }

  /** The name of an agent whose strong store is not the one that this agent uses. Undefined if none is known. */
  get rival(): string | undefined {
    return [...this.#mismatches].find(([, { isRival }]) => isRival)?.[0]
  }

  get #store(): StrongStore | undefined {
    const { node } = this.#context
    return 'strongStore' in node ? (node.strongStore as StrongStore) : undefined
  }

  #start(): void {
    if (this.#store === undefined || this.#context.node.isClosed) return
    this.#timer = setInterval(() => void this.#askNeighbors(), INTERVAL_MS).unref()
    void this.#askNeighbors()
  }

  /**
   * Returns the identity of this agent's KV store, which is either {@link GOSSIP} or the strong store's id. Returns
   * `''` if the strong store is unreachable.
   */
  async #identify(): Promise<string> {
    return this.#store === undefined ? GOSSIP : identify(this.#store).catch(() => '')
  }

  async #askNeighbors(): Promise<void> {
    const names = this.#candidates()
    this.#neighbors = JSON.stringify([names[0], names.at(-1)])
    if (names.length === 0) return
    const own = await this.#identify()
    await Promise.all([names, [...names].reverse()].map((direction) => this.#askFirst(direction, own)))
    if (this.rival === undefined || this.#hasAskedAll) return
    this.#hasAskedAll = true
    await Promise.all(names.map((name) => this.#askFirst([name], own)))
  }

  async #askFirst(names: readonly string[], own: string): Promise<void> {
    for (const name of names) {
      try {
        return this.#compare(name, own, readIdentity(await this.#request(name, own)))
      } catch (error) {
        const code = error instanceof HearsayError ? error.code : ''
        if (code === 'ERR_CLOSED') return
        if (code !== 'ERR_NO_HANDLER' && code !== 'ERR_UNSUPPORTED') continue
        this.#notAgents.add(name)
        this.#mismatches.delete(name)
      }
    }
  }

  /**
   * Returns the other live members that could be agents. The list is sorted by name, and rotated to start after this
   * agent's name.
   */
  #candidates(): string[] {
    const { node } = this.#context
    const live = node.members().filter(({ status }) => status === 'alive' || status === 'suspect')
    const names = live.flatMap(({ name }) => (this.#notAgents.has(name) ? [] : name)).sort()
    return [...names.filter((name) => name > node.name), ...names.filter((name) => name < node.name)]
  }

  #affectsNeighbors(name: string): boolean {
    const names = this.#candidates()
    const neighbors = [names[0], names.at(-1)]
    return neighbors.includes(name) || JSON.stringify(neighbors) !== this.#neighbors
  }

  #compare(peer: string, own: string, theirs: string): void {
    const status = this.#context.node.member(peer)?.status
    if (status === 'left' || status === 'failed') return // it has gone while this agent was reading its id
    if (own === theirs) this.#mismatches.delete(peer)
    if (own === theirs || ((own === '' || theirs === '') && own !== GOSSIP && theirs !== GOSSIP)) return
    const other =
      theirs === GOSSIP ? 'has no strong store' : own === GOSSIP ? 'has a strong store' : 'has another strong store'
    const message = `the KV store is split: unlike this agent, ${peer} ${other}`
    this.#mismatches.set(peer, { message, isRival: own !== GOSSIP && theirs !== GOSSIP })
    this.#context.warn({ code: 'ERR_KV_SPLIT', message: `${message}. ${ADVICE}`, peer })
  }
}

function readIdentity(payload: Uint8Array): string {
  if (payload.length <= MAX_IDENTITY_BYTES) return Buffer.from(payload).toString()
  throw new HearsayError('ERR_TOO_LARGE', `the id of a KV store has at most ${MAX_IDENTITY_BYTES} bytes`)
}

/** Returns the random id that identifies the store. Creates the id if it is missing. */
async function identify(store: StrongStore): Promise<string> {
  const read = async () => (await store.read({ key: IDENTITY_KEY })).entries[0]?.value
  const known = await read()
  if (known !== undefined) return readIdentity(known)
  await store.transact({
    guards: [{ key: IDENTITY_KEY, createRevision: 0 }],
    operations: [{ type: 'put', key: IDENTITY_KEY, value: Buffer.from(randomUUID()) }],
  })
  return readIdentity((await read()) ?? new Uint8Array())
}

/** Returns the plugin that reports `ERR_KV_SPLIT` when agents use different KV stores. */
export function kvPeers(): Plugin {
  return {
    name: 'kv-peers',
    setup(context) {
      return { kvPeers: new KvPeers(context) }
    },
  }
}

/**
 * Returns the name of an agent that uses a different strong store than `node`, and could therefore grant the same locks
 * a second time. `node` must have the {@link kvPeers} plugin.
 */
export function rivalOf(node: object): string | undefined {
  return (node as { readonly kvPeers: KvPeers }).kvPeers.rival
}
