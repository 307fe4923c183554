import { HearsayError } from 'hearsay-common'
import type { Plugin } from '../node/plugin.ts'

/** The optional plugin that adds each method or property to a node. */
const PROVIDERS = {
  cache: 'cache() from hearsay/plugins',
  catalog: 'catalog() from hearsay/plugins',
  crdt: 'crdt() from hearsay/plugins',
  federation: 'federation() from hearsay/plugins',
  share: 'payloads() from hearsay/plugins',
  fetch: 'payloads() from hearsay/plugins',
  acceptPayloads: 'payloads() from hearsay/plugins',
  quorum: 'shardedMap() from hearsay/plugins',
  ring: 'ring() from hearsay/plugins',
  shardedMap: 'shardedMap() from hearsay/plugins',
  singleton: 'singleton() from hearsay/plugins',
  store: 'store() from hearsay/plugins',
  stores: 'store() from hearsay/plugins',
  acceptDataLoss: 'store() from hearsay/plugins',
  strongStore: 'embeddedStore() from hearsay/plugins',
  clock: 'clock() from hearsay-extras',
  endpointState: 'endpointState() from hearsay-extras',
  gossipsub: 'gossipsub() from hearsay-extras',
  mailbox: 'mailbox() from hearsay-extras',
  relay: 'relay() from hearsay-extras',
  rumor: 'rumor() from hearsay-extras',
} as const

/**
 * The type of a method or property whose plugin is not in the node's `plugins` option. It makes the compiler's error
 * name the plugin. Test for a plugin at run time with `'store' in node`.
 */
export interface MissingPlugin<Advice extends string> {
  readonly advice?: Advice
  /** Lets a node that has the plugin be used as a node without it. */
  valueOf(): unknown
}

/** The methods and properties of the optional plugins, apart from those in `Installed`. */
export type MissingPlugins<Installed> = {
  readonly [Name in Exclude<
    keyof typeof PROVIDERS,
    Installed
  >]?: MissingPlugin<`add ${(typeof PROVIDERS)[Name]} to the option "plugins"`>
}

const explained = new WeakSet<object>()

/**
 * Makes the use of an optional plugin that is not installed throw an error that names the plugin. A proxy in the
 * prototype chain answers only for properties that the node lacks, and is invisible to the `in` operator.
 */
export const missingPlugins: Plugin = {
  name: 'missing-plugins',
  setup({ node }) {
    const prototype = Object.getPrototypeOf(node) as object
    if (explained.has(prototype)) return {}
    explained.add(prototype)
    const fallback = new Proxy(Object.create(Object.getPrototypeOf(prototype) as object) as object, {
      get: (target, name, receiver): unknown =>
        Object.hasOwn(PROVIDERS, name) ? stub(name as keyof typeof PROVIDERS) : Reflect.get(target, name, receiver),
    })
    Object.setPrototypeOf(prototype, fallback)
    return {}
  },
}

function stub(name: keyof typeof PROVIDERS): unknown {
  const fail = (): never => {
    const advice = `add ${PROVIDERS[name]} to the option "plugins" of createNode()`
    throw new HearsayError('ERR_UNSUPPORTED', `node.${name} needs a plugin: ${advice}`)
  }
  return new Proxy(fail, { get: fail })
}
