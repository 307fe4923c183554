import { HearsayError } from 'hearsay'
import { type Plugin, type PluginContext, rpc } from 'hearsay/plugins'

/** Where an agent keeps its keys. */
export interface KvLocation {
  /** Returns {@link GOSSIP}, the id of the strong store, or `''` if that store is unreachable. */
  identify(): Promise<string>
  hasGossipStore(): boolean
  openGossipStore(): Promise<unknown>
}

/** The identity of the gossip store. */
export const GOSSIP = 'gossip'

const METHOD = 'hearsay-agent/kv'
const INTERVAL_MS = 10_000
const TIMEOUT_MS = 8000
const ADVICE = 'Give all agents the same --strong-store and etcd prefix: keys and locks are not shared between stores'

/**
 * Tells the neighboring agents, in the order of their names, where this agent keeps its keys.
 *
 * A neighbor that also uses gossip opens the store and passes the word on. Every agent thus has a replica once any agent
 * has, which lets the keys outlive each agent. A neighbor with another store causes a warning on both sides.
 */
export class KvPeers {
  readonly #context: PluginContext
  readonly #request: (member: string, identity: string) => Promise<Uint8Array>
  /** Members such as Serf agents and applications. */
  readonly #notAgents = new Set<string>()
  readonly #mismatches = new Map<string, string>()
  readonly #location: Promise<KvLocation>
  #setLocation: (location: KvLocation) => void = () => {}
  #hasGossipStore = (): boolean => false
  #timer: NodeJS.Timeout | undefined
  #neighbors = ''

  constructor(context: PluginContext) {
    const calls = context.use(rpc())
    this.#context = context
    this.#location = new Promise((resolve) => (this.#setLocation = resolve))
    this.#request = (member, identity) => calls.request(member, METHOD, identity, { timeoutMs: TIMEOUT_MS })
    calls.handle(METHOD, (payload, { from }) => this.#respond(from, Buffer.from(payload).toString()))
    context.onEvent((event) => {
      if (event.type !== 'join' && event.type !== 'update' && event.type !== 'leave' && event.type !== 'fail') return
      this.#notAgents.delete(event.member.name)
      this.#mismatches.delete(event.member.name)
      if (this.#timer !== undefined && this.#affectsNeighbors(event.member.name)) void this.#tellNeighbors()
    })
    context.diagnose(() =>
      Array.from(this.#mismatches.values(), (message) => ({ code: 'ERR_KV_SPLIT', message, advice: ADVICE })),
    )
    // The handover needs a replica on another agent, which may have joined a moment ago.
    context.hook('leave', () => (this.#hasGossipStore() ? this.#tellNeighbors() : undefined))
    context.hook('close', () => clearInterval(this.#timer))
  }

  /** Starts answering the neighbors. */
  attach(location: KvLocation): void {
    this.#setLocation(location)
    this.#hasGossipStore = () => location.hasGossipStore()
  }

  /** Starts telling the neighbors. An agent that does not use the KV store sends nothing. */
  announce(): void {
    if (this.#timer !== undefined || this.#context.node.isClosed) return
    this.#timer = setInterval(() => void this.#tellNeighbors(), INTERVAL_MS).unref()
    void this.#tellNeighbors()
  }

  async #respond(from: string, theirs: string): Promise<string> {
    const location = await this.#location
    const own = await location.identify()
    this.#compare(from, own, theirs)
    if (own === GOSSIP && theirs === GOSSIP) await location.openGossipStore()
    return own
  }

  async #tellNeighbors(): Promise<void> {
    const names = this.#candidates()
    this.#neighbors = JSON.stringify([names[0], names.at(-1)])
    if (names.length === 0) return
    const own = await (await this.#location).identify()
    await Promise.all([names, [...names].reverse()].map((direction) => this.#tellFirst(direction, own)))
  }

  async #tellFirst(names: readonly string[], own: string): Promise<void> {
    for (const name of names) {
      try {
        return this.#compare(name, own, Buffer.from(await this.#request(name, own)).toString())
      } catch (error) {
        const code = error instanceof HearsayError ? error.code : ''
        if (code === 'ERR_NO_HANDLER' || code === 'ERR_UNSUPPORTED') this.#notAgents.add(name)
        else if (code === 'ERR_CLOSED') return
      }
    }
  }

  /** Returns the other live members that may be agents, from this agent's successor around to its predecessor. */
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
    if (own === theirs) this.#mismatches.delete(peer)
    if (own === theirs || ((own === '' || theirs === '') && own !== GOSSIP && theirs !== GOSSIP)) return
    const other =
      theirs === GOSSIP ? 'has no strong store' : own === GOSSIP ? 'has a strong store' : 'has another strong store'
    const message = `the KV store is split: unlike this agent, ${peer} ${other}`
    this.#mismatches.set(peer, message)
    this.#context.warn({ code: 'ERR_KV_SPLIT', message: `${message}. ${ADVICE}`, peer })
  }
}

/** Adds `node.kvPeers`. It is a plugin so that it can respond as soon as the node has joined. */
export function kvPeers(): Plugin<{ readonly kvPeers: KvPeers }> {
  return { name: 'kv-peers', setup: (context) => ({ kvPeers: new KvPeers(context) }) }
}
