import { HearsayError, type HearsayNode, LwwMap, type ReplicatedValue, Stock } from 'hearsay'
import type { clock } from 'hearsay-extras'
import type { crdt } from 'hearsay/plugins'

/** A node that was created with `plugins: [crdt(), clock({ minMembers })]`. */
export type ShopNode = HearsayNode<readonly [ReturnType<typeof crdt>, ReturnType<typeof clock>]>

/** The response to a customer. After `busy` or `not-open`, the customer may try again. */
export type Purchase = 'sold' | 'not-open' | 'sold-out' | 'stranded' | 'busy'

const START = 'start'
const POLL_MS = 20
const PURCHASE_TIMEOUT_MS = 2000

/**
 * One server of a flash sale. All servers open at the same cluster time, and each sells only from its own share of the
 * stock.
 */
export class Shop {
  readonly node: ShopNode
  readonly #stock: ReplicatedValue<Stock>
  /**
   * The sale's replicated plan. It holds the start time and, for each shop, the id of the replica that holds its stock.
   */
  readonly #plan: ReplicatedValue<LwwMap>
  #isOpen = false

  constructor(node: ShopNode, product: string) {
    this.node = node
    this.#stock = node.crdt(`${product}/stock`, Stock)
    this.#plan = node.crdt(`${product}/plan`, LwwMap)
    this.#plan.value.set(`shop/${node.name}`, this.#stock.replica)
  }

  /**
   * Creates the stock and distributes it among the shops. Call it once, on one shop. Distribution only moves existing
   * units, so neither a wrong forecast nor a crash can cause overselling.
   *
   * @param forecast - The expected demand by member name, in any unit.
   */
  async allocate(units: number, forecast: ReadonlyMap<string, number>, signal?: AbortSignal): Promise<void> {
    const total = [...forecast.values()].reduce((sum, demand) => sum + demand, 0)
    if (!(total > 0)) throw new RangeError('the forecast must have a positive demand for at least one shop')
    const pause = (): Promise<void> => this.node.clock.waitUntil(this.node.clock.now() + POLL_MS, { signal })
    await this.#stock.ready({ signal })
    while ([...forecast.keys()].some((name) => this.#plan.value.get(`shop/${name}`) === undefined)) await pause()
    const stock = this.#stock.value
    stock.add(units)
    for (const [name, demand] of forecast) {
      if (name === this.node.name) continue // keeps its share, and what rounding leaves over
      const replica = this.#plan.value.get(`shop/${name}`) as string
      for (let left = Math.floor((units * demand) / total); left > 0; ) {
        // Most of a Stock is in a reserve, which takes a round trip to its witnesses to release.
        const amount = Math.max(1, Math.min(left, stock.available))
        if (stock.transfer(replica, amount).granted) left -= amount
        else await pause()
      }
    }
  }

  /**
   * Schedules the sale. The announcement carries an absolute start time, so network latency does not delay the start.
   */
  async announce(delayMs: number): Promise<void> {
    await this.node.clock.ready()
    this.#plan.value.set(START, this.node.clock.now() + delayMs)
  }

  /** Waits for the sale to be announced. Starts selling at the announced time. */
  async open(signal?: AbortSignal): Promise<void> {
    const startAt = (): number | undefined => this.#plan.value.get(START) as number | undefined
    if (startAt() === undefined)
      for await (const _ of this.#plan.changes({ signal })) if (startAt() !== undefined) break
    const time = startAt()
    if (time === undefined) throw new Error('the shop stopped before the sale was announced')
    await this.node.clock.waitUntil(time, { signal })
    this.#isOpen = true
  }

  /**
   * Sells one unit. A shop that has run out requests stock from the shop that has the most, so stock follows demand.
   */
  async buy(): Promise<Purchase> {
    if (!this.#isOpen) return 'not-open'
    try {
      const result = await this.#stock.take(1, { timeoutMs: PURCHASE_TIMEOUT_MS })
      return result.granted ? 'sold' : result.reason === 'pending' ? 'busy' : result.reason
    } catch (error) {
      if (error instanceof HearsayError && ['ERR_TIMEOUT', 'ERR_CLOSED'].includes(error.code)) return 'busy'
      throw error
    }
  }
}
