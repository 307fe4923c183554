import type { Finding } from 'hearsay'
import type { Plugin } from 'hearsay/plugins'

/** The lasting faults of an agent's parts, which its node reports as findings. A part deletes its entry when it recovers. */
export type Faults = Map<object, Finding>

/** Adds `node.faults`. */
export function agentFaults(): Plugin<{ readonly faults: Faults }> {
  return {
    name: 'agent-faults',
    setup(context) {
      const faults: Faults = new Map()
      context.diagnose(() => [...faults.values()])
      return { faults }
    },
  }
}

/** Returns the faults of a node that has the {@link agentFaults} plugin. */
export function faultsOf(node: object): Faults {
  return (node as { readonly faults: Faults }).faults
}
