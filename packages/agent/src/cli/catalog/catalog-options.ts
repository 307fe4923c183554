import type { Command } from 'commander'
import type { Query } from '../agent-client.ts'
import { addClientOptions, type ClientOptions } from '../command-context.ts'
import { collect } from '../repeatable-options.ts'

/** The options that {@link addCatalogOptions} adds. */
export interface CatalogOptions extends ClientOptions {
  readonly dc?: string
  readonly watch?: boolean
}

/** The flag and help text of `--dc`. */
export const DC_OPTION = ['--dc <NAME>', "the datacenter to ask (default: the agent's own)"] as const

/** Adds the common options of the catalog listing commands. */
export function addCatalogOptions(command: Command): Command {
  return addClientOptions(command.option(...DC_OPTION).option('--watch', 'refresh every second'))
}

/** The options that {@link addInstanceFilters} adds. */
export interface InstanceFilters {
  readonly passing?: boolean
  readonly tag: readonly string[]
}

/** Adds the options for filtering a service's instances. */
export function addInstanceFilters(command: Command): Command {
  return command
    .option('--passing', 'only instances whose checks all pass')
    .option('--tag <TAG>', 'only instances with this tag; repeatable', collect, [])
}

/** Converts the filters to query parameters. */
export function instanceQuery({ passing, tag }: InstanceFilters): Query {
  return { passing: passing === true ? '' : undefined, tag }
}
