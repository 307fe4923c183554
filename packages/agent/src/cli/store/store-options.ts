import type { Command } from 'commander'
import { addClientOptions, type ClientOptions } from '../command-context.ts'

/** The options that {@link addStoreOptions} adds. */
export interface StoreOptions extends ClientOptions {
  readonly store?: string
}

/** Adds the options of every command that asks for a store. */
export function addStoreOptions(command: Command): Command {
  return addClientOptions(command).option(
    '--store <NAME>',
    'which store (default: the only one that the agent has open, else "default")',
  )
}

/** What a request says of the store that is meant. */
export function storeOf({ store }: StoreOptions): { readonly store?: string } {
  return store === undefined ? {} : { store }
}
