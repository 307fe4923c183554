import { PnCounter, Stock } from 'hearsay/unstable'
import { nodeName } from '../layers/membership.ts'
import { TimeSeries } from './curves.ts'
import { NodeModel, type PlaygroundNode } from './node-model.ts'
import type { ModelView } from './scene.ts'

/** One node's replica of the inventory. */
interface Shop {
  readonly units: Stock | PnCounter
  /** Sells a unit, or resolves to the reason for a refusal. */
  sell(): Promise<Refusal | undefined>
}

const ORDER_TIMEOUT_MS = 3000
const REFUSALS = {
  'sold-out': 'it sees no units left',
  stranded: 'the remaining units belong to nodes that have crashed or are unreachable',
  pending: 'no other node has given it a unit in time',
}
type Refusal = keyof typeof REFUSALS

/**
 * Simulates a sale on complete hearsay nodes that share one inventory, which is a `Stock` or a plain counter. Each
 * `write` command orders one unit.
 */
export class SaleModel extends NodeModel {
  readonly #shops: Shop[] = []
  readonly #series = new TimeSeries()
  readonly #units = Number(this.scene.run.settings['units'])
  readonly #reasons = new Set<Refusal>()
  #sold = 0
  #refused = 0

  send(node: number): void {
    this.scene.spread = undefined // an order stays on its node
    this.background(node, this.#order(node))
  }

  override sample(): void {
    super.sample()
    this.#series.add(this.#sold, this.#refused, this.#units)
  }

  override view(observer: number | undefined): ModelView {
    const { counters, details, curves, ...rest } = super.view(observer)
    const note = 'Each order is for one unit. A sale above the dashed line is of a unit that does not exist.'
    const chart = { id: 'sales', title: 'Orders', note, unit: 'units' } as const
    const shop = this.#shops[observer ?? -1]
    return {
      ...rest,
      counters: [
        { label: 'Sold', value: this.#sold, unit: 'units' },
        { label: 'Oversold', value: Math.max(0, this.#sold - this.#units), unit: 'units' },
        { label: 'Refused', value: this.#refused, unit: 'orders' },
        ...counters,
      ],
      details: shop ? [{ label: 'Sees in stock', value: shop.units.value, unit: 'units' }, ...details] : [],
      curves: [this.#series.toCurve(chart, ['Sold', 'Refused', 'Stock at the start'], 2), ...curves],
    }
  }

  protected override attach(node: PlaygroundNode, index: number): void {
    const shop = this.scene.run.settings['escrow'] === true ? escrowShop(node) : counterShop(node)
    if (this.#shops.length === 0) shop.units.add(this.#units)
    this.#shops[index] = shop
  }

  async #order(node: number): Promise<void> {
    const { log } = this.scene
    const name = nodeName(node)
    const reason = await (this.#shops[node] as Shop).sell()
    if (reason !== undefined) {
      this.#refused++
      if (!this.#reasons.has(reason)) log.add('warn', `${name} refuses an order, because ${REFUSALS[reason]}.`)
      this.#reasons.add(reason)
    } else if (++this.#sold === this.#units) log.add('ok', `${name} sells the last unit.`)
    else if (this.#sold === this.#units + 1) log.add('bad', `${name} sells a unit that does not exist.`)
  }
}

function escrowShop(node: PlaygroundNode): Shop {
  const stock = node.crdt('inventory', Stock)
  const sell: Shop['sell'] = () =>
    stock.take(1, { timeoutMs: ORDER_TIMEOUT_MS }).then(
      (result) => (result.granted ? undefined : result.reason),
      () => 'pending', // a call that rejects has taken nothing
    )
  return { units: stock.value, sell }
}

function counterShop(node: PlaygroundNode): Shop {
  const units = node.crdt('inventory', PnCounter).value
  const sell: Shop['sell'] = () => {
    const isInStock = units.value > 0
    if (isInStock) units.add(-1)
    return Promise.resolve(isInStock ? undefined : 'sold-out')
  }
  return { units, sell }
}
