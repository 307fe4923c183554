import { type Command, Option } from 'commander'
import { addClientOptions, type ClientOptions } from '../command-context.ts'
import { collect } from '../repeatable-options.ts'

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

/** The options that {@link addSelectionOptions} adds. */
export interface SelectionOptions {
  readonly prefix?: string
  readonly key?: readonly string[]
}

/** Adds the options that select keys. */
export function addSelectionOptions(command: Command): Command {
  const key = new Option('--key <KEY>', 'only this exact key; repeatable').conflicts('prefix')
  return command
    .addOption(key.argParser((value, previous: readonly string[] | undefined) => collect(value, previous ?? [])))
    .option('--prefix <PREFIX>', 'only keys with this prefix')
}

/** Returns the `store` request parameter, if the option is set. */
export function storeParameter({ store }: StoreCommandOptions): { readonly store?: string } {
  return store === undefined ? {} : { store }
}
