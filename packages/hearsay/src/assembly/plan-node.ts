import { badOption, checkOptions, looksLikeKey, type Rules } from 'hearsay-common'
import type { BaseNodeEvent, BaseNodeEvents, BaseNodeOptions, BaseNodeStats } from '../node/api.ts'
import type { BaseNode, StrictEmitter } from '../node/base-node.ts'
import type { EventStream, EventStreamOptions } from '../node/event-stream.ts'
import type { AnyPlugin, EventOf, Plugin } from '../node/plugin.ts'
import { BASE_OPTION_RULES, nodeSettings } from '../node/settings.ts'
import type { NodePlan } from '../node/start-node.ts'
import {
  DEFAULT_PLUGIN_OPTION_RULES,
  type DefaultPlugin,
  type DefaultPluginOptions,
  defaultPlugins,
} from './default-plugins.ts'
import { eventLog } from './event-log.ts'
import { type MissingPlugins, missingPlugins } from './missing-plugins.ts'

/** The options of `createNode()` that work both in production and in a simulation. */
export interface PortableNodeOptions<P extends readonly AnyPlugin[] = readonly AnyPlugin[]>
  extends BaseNodeOptions,
    DefaultPluginOptions {
  /**
   * Plugins to install after the default plugins. Their methods and events are added to the node and to its TypeScript
   * type.
   */
  readonly plugins?: P | undefined
}

/**
 * A member of a cluster, and the entry point to all of hearsay's features. It is an `EventEmitter` of
 * {@link NodeEvents}.
 *
 * Create one with `createNode()`, or with `virtualNetwork().createNode()` in tests.
 *
 * @typeParam P - The plugins in the node's `plugins` option.
 * @example
 * await using node = await createNode({ name: 'web-1', join: '127.0.0.1:7946', bind: '127.0.0.1:0' })
 * node.on('join', (member) => console.log(`${member.name} joined`))
 * await node.ready()
 */
export type HearsayNode<P extends readonly AnyPlugin[] = []> = NodeWith<P> &
  NodeWith<[]> &
  MissingPlugins<keyof Intersection<ApiOf<P[number]>>>

/** Maps each event to its listener arguments, for a node with the default plugins. */
export type NodeEvents = ListenersOf<DefaultPlugin>
/** The type of the events that `node.events()` yields on a node with the plugins `P`. */
export type NodeEvent<P extends readonly AnyPlugin[] = []> = BaseNodeEvent | (EventOf<All<P>> & { readonly at: number })
/** The result of `node.stats()` on a node with the plugins `P`. */
export type NodeStats<P extends readonly AnyPlugin[] = []> = BaseNodeStats & Intersection<StatsOf<All<P>>>

/**
 * The type of a node with the plugins `P`. Keep `BaseNode` last, because TypeScript prefers the overloads that come
 * first.
 */
type NodeWith<P extends readonly AnyPlugin[], Each = All<P>> = StrictEmitter<ListenersOf<Each>> &
  Pick<Observable<P>, 'events' | 'stats'> &
  Intersection<ApiOf<Each>> &
  BaseNode

/**
 * The node methods whose types depend on the node's plugins. Each return type must be an exported type alias, so that
 * an application's `.d.ts` files can refer to it.
 */
interface Observable<P extends readonly AnyPlugin[]> {
  /** See {@link BaseNode.events}. */
  events(options?: EventStreamOptions<NodeEvent<P>>): EventStream<NodeEvent<P>>
  /** See {@link BaseNode.stats}. */
  stats(): NodeStats<P>
}

type All<P extends readonly AnyPlugin[]> = DefaultPlugin | P[number]
type ApiOf<P> = P extends { readonly isInternal: true } ? never : P extends AnyPlugin ? ReturnType<P['setup']> : never
type StatsOf<P> = P extends Plugin<object, infer _, infer Stats> ? Stats : never
type ListenersOf<P> = {
  [T in keyof BaseNodeEvents | EventOf<P>['type']]: T extends keyof BaseNodeEvents
    ? BaseNodeEvents[T]
    : [value: ValueOf<Extract<EventOf<P>, { readonly type: T }>>]
}
type ValueOf<E> = E[Exclude<keyof E, 'type'>]
/** Turns `A | B` into `A & B`. */
type Intersection<U> = (U extends unknown ? (value: U) => void : never) extends (value: infer I) => void ? I : never

/**
 * Validates a node's options, and returns its settings and plugins. It does not open any sockets or files.
 *
 * @param hostOptions - The types of the platform-specific options.
 * @throws {HearsayError} If an option is invalid.
 */
export function planNode(
  options: PortableNodeOptions,
  defaultName: string,
  hostOptions: Rules<Record<string, unknown>> = {},
): NodePlan {
  const types = { ...BASE_OPTION_RULES, ...DEFAULT_PLUGIN_OPTION_RULES, plugins: 'array' as const, ...hostOptions }
  checkOptions(options, types)
  if (looksLikeKey(options.keyring ?? '')) throw badOption('keyring must be the path of a file: pass a key as "key"')
  const settings = nodeSettings(options, defaultName)
  const keys = settings.keys ?? (options.keyring === undefined ? undefined : []) // the keys plugin reads the file
  if (settings.strict !== undefined && keys === undefined)
    throw badOption('strict mode requires encryption: set key or keyring')
  if (settings.strict !== undefined && settings.dialect !== 'serf')
    throw badOption(`strict mode is for clusters of hearsay nodes only: remove dialect "${settings.dialect}"`)
  const defaults = defaultPlugins(options)
  const log = settings.logger === undefined ? [] : [eventLog(settings.logger)]
  const plugins = [...log, ...defaults, ...checkPlugins(options.plugins ?? [], defaults), missingPlugins]
  return { settings: { ...settings, keys }, plugins }
}

function checkPlugins(plugins: readonly AnyPlugin[], defaults: readonly AnyPlugin[]): readonly AnyPlugin[] {
  const names = new Set<string>()
  for (const [index, plugin] of (plugins as readonly (Partial<AnyPlugin> | undefined)[]).entries()) {
    if (typeof plugin?.name !== 'string' || typeof plugin.setup !== 'function') {
      const advice = typeof plugin === 'function' ? 'call it, as in plugins: [rumor()]' : 'it needs a name and setup()'
      throw badOption(`plugins[${index}] is not a plugin: ${advice}`, 'plugins')
    }
    if (names.has(plugin.name))
      throw badOption(`two plugins are named "${plugin.name}": remove or rename one of them`, 'plugins')
    if (plugin.replacesDefault !== true && defaults.some(({ name }) => name === plugin.name)) {
      const advice = 'remove it from "plugins", rename it, or set replacesDefault to use it instead'
      throw badOption(`every node already has a plugin named "${plugin.name}": ${advice}`, 'plugins')
    }
    names.add(plugin.name)
  }
  return plugins
}
