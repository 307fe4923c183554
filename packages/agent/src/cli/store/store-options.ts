import type { Command } from 'commander'
import { addClientOptions, type ClientOptions } from '../command-context.ts'

/** The options that {@link addStoreOptions} adds. */
export interface StoreCommandOptions extends ClientOptions {
  readonly store?: string
}

/** Adds the options shared by all store commands. */
export function addStoreOptions(command: Command): Command {
  return addClientOptions(command).option(
    '--store <NAME>',
    'store name (default: the agent’s only configured store, otherwise "default")',
  )
}

/** Returns the `store` request parameter, if the option is set. */
export function storeParameter({ store }: StoreCommandOptions): { readonly store?: string } {
  return store === undefined ? {} : { store }
}
