import { randomInt } from 'node:crypto'
import { checkName, sampleItems } from 'hearsay-common'
import type { Plugin, PluginContext } from 'hearsay/plugin-api'
import { rpc, type StoreApi } from 'hearsay/plugins'
import type { HearsayNode } from 'hearsay'

const METHOD = 'hearsay.agent.open-store'
const TAKE_METHOD = 'hearsay.agent.take-store'
const INTERVAL_MS = 2000
const FANOUT = 8
/**
 * The timeout for inviting another agent to open a store. The invited agent opens the store even if the invitation
 * times out.
 */
const TIMEOUT_MS = 2000

/**
 * Invites all other agents to open this agent's stores, so that every agent holds a replica. The invitations are
 * gossiped, and repeated periodically.
 */
export class StoreInvitations {
  /** Called when another agent is leaving and asks this agent to take over a store that has no other replica. */
  onOffer: (store: string) => Promise<unknown> = () => Promise.resolve()
  readonly #node: PluginContext['node']
  readonly #request: (member: string, store: string) => Promise<unknown>
  readonly #openers = new Map<string, () => Promise<unknown>>()
  readonly #spreading = new Set<string>()
  readonly #offered = new Set<string>()
  #onStart = (): void => {}
  #timer: NodeJS.Timeout | undefined

  constructor(context: PluginContext) {
    const calls = context.use(rpc())
    const started = new Promise<void>((resolve) => (this.#onStart = resolve))
    this.#node = context.node
    this.#request = (member, store) =>
      calls.request(member, this.#offered.has(store) ? TAKE_METHOD : METHOD, store, { timeoutMs: TIMEOUT_MS })
    calls.handle(METHOD, async (payload) => {
      await started
      const open = this.#openers.get(readStoreName(payload))
      if (open === undefined) throw new Error('this agent does not use that store')
      await open()
    })
    calls.handle(TAKE_METHOD, async (payload) => {
      if (context.trust !== undefined) throw new Error('in strict mode, members cannot create stores on an agent')
      await started.then(() => this.onOffer(readStoreName(payload)))
    })
    context.onEvent((event) => {
      if (event.type !== 'join') return
      for (const store of this.#spreading)
        if (Math.random() * this.#node.members().length < FANOUT) void this.#send(store, [event.member.name])
    })
    // The handover needs a replica on another agent, which may have joined a moment ago.
    context.hook('leave', async () => {
      await Promise.all([...this.#spreading, ...this.#offered].map((store) => this.invite(store)))
    })
    context.hook('close', () => clearInterval(this.#timer))
  }

  /**
   * Registers a callback that opens `store`. The callback runs when another agent sends an invitation for that store.
   */
  accept(store: string, open: () => Promise<unknown>): void {
    this.#openers.set(store, open)
  }

  /** Starts answering invitations. Invitations that arrive before this call are queued. */
  start(): void {
    this.#onStart()
  }

  /** Starts inviting the other agents to open `store`. This agent must already have opened it. */
  spread(store: string): void {
    if (this.#spreading.has(store) || this.#node.isClosed) return
    this.#spreading.add(store)
    this.#timer ??= setInterval(() => this.#spreading.forEach((each) => void this.invite(each, 1)), INTERVAL_MS).unref()
    void this.invite(store)
  }

  /**
   * Marks `store`, so that this agent offers it to other agents when leaving. Does nothing if another agent already has
   * the store open.
   */
  offer(store: string): void {
    if (this.peers(store).length === 0) this.#offered.add(store)
  }

  /**
   * Invites random members to open the store. Skips members that are known to have the store already. Resolves to
   * whether any member accepted.
   */
  invite(store: string, count: number = FANOUT): Promise<boolean> {
    const peers = new Set([this.#node.name, ...this.peers(store)])
    const others = this.#node.members().filter(({ name, status }) => status === 'alive' && !peers.has(name))
    const names = sampleItems(others, count, () => randomInt(2 ** 32)).map(({ name }) => name)
    return this.#send(store, names)
  }

  /** Returns the members that have the store open, as far as this agent knows. */
  peers(store: string): readonly string[] {
    return (this.#node as HearsayNode & StoreApi).stores().find(({ name }) => name === store)?.peers ?? []
  }

  #send(store: string, members: readonly string[]): Promise<boolean> {
    return Promise.any(members.map((member) => this.#request(member, store))).then(
      () => true,
      () => false, // a member need not be an agent
    )
  }
}

function readStoreName(payload: Uint8Array): string {
  return checkName('store', Buffer.from(payload.subarray(0, 1024)).toString()) // a name that is cut is still too long
}

/** Returns the plugin that adds `node.invitations`. */
export function storeInvitations(): Plugin<{ readonly invitations: StoreInvitations }> {
  return { name: 'store-invitations', setup: (context) => ({ invitations: new StoreInvitations(context) }) }
}

/** Returns a node's `StoreInvitations`. The node must have the {@link storeInvitations} plugin. */
export function invitationsOf(node: object): StoreInvitations {
  return (node as { readonly invitations: StoreInvitations }).invitations
}
