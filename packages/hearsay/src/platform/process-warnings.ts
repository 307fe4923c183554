import type { NodeWarning } from 'hearsay-common'
import type { Plugin } from '../node/plugin.ts'

/** The warnings that mean that a node is not in its cluster, and will not be until someone intervenes. */
const CODES = ['ERR_NO_SEED', 'ERR_JOIN_REFUSED', 'ERR_NAME_LOST', 'ERR_NO_ADVERTISE']

/**
 * Passes those warnings to `process.emitWarning()`, once per code, unless the application has a logger or a `warning`
 * listener. A node with a wrong key or a dead seed would otherwise hang in silence.
 */
export function processWarnings(): Plugin {
  return {
    name: 'process-warnings',
    setup(context) {
      const { node, settings } = context
      const unreported = new Set(settings.logger === undefined ? CODES : [])
      const report = ({ code, message }: NodeWarning): void => {
        if (node.listenerCount('warning') === 0 && unreported.delete(code))
          process.emitWarning(`node ${node.name}: ${message}`, { type: 'HearsayWarning', code })
      }
      context.onEvent((event) => {
        if (event.type === 'warning') report(event.warning)
      })
      // A node that has started the cluster needs no seed.
      context.hook('start', () => void context.joined.then(() => unreported.delete('ERR_NO_SEED')))
      return {}
    },
  }
}
