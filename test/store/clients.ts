import { below, unit } from '../../packages/hearsay/src/base/rng.ts'
import type { Session, Store, StoreWrite } from '../../packages/hearsay/src/protocols/state/index.ts'
import type { Operation } from './history.ts'
import type { StoreCluster } from './store-cluster.ts'

/** How clients behave: as they should, or so that a checker must find something. */
export type Conduct =
  | 'careful'
  /** They read what is stored, whether its causes are there or not. */
  | 'unveiled'
  /** They leave their tokens behind when they change nodes. */
  | 'forgetful'

/** Keys that clients write; every third one keeps all values. */
const KEYS = 12
const MAX_BETWEEN_MS = 80
/** One step in so many is a move to another node. */
const ONE_MOVE_IN = 40
/** After this a client takes what it waits for to be lost, and begins anew. */
const PATIENCE_MS = 15_000

interface Client {
  store: Store | undefined
  session: Session | undefined
  /** What it has seen, but for a write that is not acknowledged. */
  token: Uint8Array | undefined
  /** The last thing that it did. */
  previous: number | undefined
  isWriting: boolean
  waitsSince: number | undefined
}

/** Clients that read and write through sessions, at nodes that come and go, and remember it all. */
export class Clients {
  readonly history: Operation[] = []
  isOver = false
  moves = 0
  /** Times that a node had not yet heard of what a client had seen elsewhere. */
  waits = 0
  /** Clients that began anew since something that they had seen was lost. */
  disappointed = 0
  /** Reads that would have shown something else without a session. */
  veiled = 0
  readonly #cluster: StoreCluster
  readonly #conduct: Conduct
  readonly #random: () => number
  readonly #clients: Client[]

  constructor(cluster: StoreCluster, count: number, conduct: Conduct) {
    this.#cluster = cluster
    this.#conduct = conduct
    this.#random = () => cluster.sim.workload.next()
    this.#clients = Array.from({ length: count }, newClient)
    this.#goOn()
  }

  /** How many keys a session on some node sees otherwise than they are stored. */
  get hidden(): number {
    const keys = Array.from({ length: KEYS }, (_, i) => nameOf(i))
    return this.#cluster.live.reduce((sum, store) => {
      const session = store.session()
      return sum + keys.filter((key) => textsOf(session, key).join() !== textsOf(store, key).join()).length
    }, 0)
  }

  #goOn(): void {
    const { sim } = this.#cluster
    sim.at(sim.now + unit(this.#random) * MAX_BETWEEN_MS, () => {
      if (this.isOver) return
      this.#step(this.#clients[below(this.#random, this.#clients.length)] as Client)
      this.#goOn()
    })
  }

  #step(client: Client): void {
    const { live } = this.#cluster
    if (live.length === 0) return
    const isThere = client.store !== undefined && live.includes(client.store)
    if (!isThere || below(this.#random, ONE_MOVE_IN) === 0) this.#move(client, live[below(this.#random, live.length)])
    const { store, session } = client
    if (store === undefined || session === undefined || client.isWriting || !this.#isReady(client, session)) return
    if (below(this.#random, 5) < 3) this.#read(client, store, session)
    else this.#write(client, session)
  }

  /** A write that was not acknowledged may be lost or not: the client goes on as if it had not made it. */
  #move(client: Client, store: Store | undefined): void {
    if (client.store !== undefined) this.moves++
    client.store = store
    client.session = store?.session(this.#conduct === 'forgetful' ? undefined : client.token)
    client.isWriting = false
    client.waitsSince = undefined
  }

  #isReady(client: Client, session: Session): boolean {
    if (session.isCaughtUp) return true
    const { now } = this.#cluster.sim
    if (client.waitsSince === undefined) this.waits++
    client.waitsSince ??= now
    if (now - client.waitsSince < PATIENCE_MS) return false
    this.disappointed++
    Object.assign(client, newClient())
    return false
  }

  #read(client: Client, store: Store, session: Session): void {
    const key = nameOf(below(this.#random, KEYS))
    const [shown, stored] = [textsOf(session, key), textsOf(store, key)]
    if (shown.join() !== stored.join()) this.veiled++
    const values = this.#conduct === 'unveiled' ? stored : shown
    client.previous = this.history.push({ kind: 'read', previous: client.previous, key, values }) - 1
    client.token = session.token
  }

  /** One write, or two together. */
  #write(client: Client, session: Session): void {
    const first = below(this.#random, KEYS)
    const keys = below(this.#random, 5) === 0 ? [first, (first + 1) % KEYS] : [first]
    let { previous } = client
    const writes = keys.map((number): StoreWrite => {
      const key = nameOf(number)
      const value = below(this.#random, 8) === 0 ? undefined : `${this.history.length}`
      previous = this.history.push({ kind: 'write', previous, key, value }) - 1
      return { key, value: value === undefined ? undefined : Buffer.from(value) }
    })
    client.isWriting = true
    session.batch(writes, () => {
      if (client.session !== session) return
      client.isWriting = false
      client.previous = previous
      client.token = session.token
    })
  }
}

function newClient(): Client {
  return {
    store: undefined,
    session: undefined,
    token: undefined,
    previous: undefined,
    isWriting: false,
    waitsSince: undefined,
  }
}

function nameOf(number: number): string {
  return `${number % 3 === 0 ? 'all' : 'last'}/${number}`
}

function textsOf(from: Pick<Store, 'get'>, key: string): string[] {
  return from.get(key)?.values.map((value) => Buffer.from(value).toString()) ?? []
}
