import { readFile } from 'node:fs/promises'
import type { Product, ShopOptions } from './shop.ts'

/** The application's own settings. hearsay reads its settings from the `HEARSAY_*` variables. */
export interface Config extends Omit<ShopOptions, 'logger'> {
  readonly listen: { readonly host: string; readonly port: number }
  /** How long the load balancer may still send requests after the shutdown signal. */
  readonly shutdownDelayMs: number
}

const { HOST = '0.0.0.0', PORT = 3000, SHUTDOWN_DELAY_MS = 0, RATE_LIMIT = 100 } = process.env
const { DEAL_SCHEDULE = '0 * * * *', PRODUCTS_FILE = 'products.json' } = process.env

/** The settings of this process. */
export const config: Config = {
  listen: { host: HOST, port: Number(PORT) },
  shutdownDelayMs: Number(SHUTDOWN_DELAY_MS),
  requestsPerMinute: Number(RATE_LIMIT),
  dealSchedule: DEAL_SCHEDULE,
  // Replace this file with your database.
  loadProducts: async () => JSON.parse(await readFile(PRODUCTS_FILE, 'utf8')) as Product[],
}
