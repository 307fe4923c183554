import type { Finding } from 'hearsay'
import type { AnyPlugin, Plugin } from 'hearsay/plugin-api'
import type { Controller, CatalogNodeApi } from './controller.ts'
import { checkKubernetes, type KubernetesOptions, type KubernetesSettings } from './options.ts'

/** Returns the plugins that the agent's `kubernetes` option needs. @throws {HearsayError} `ERR_BAD_OPTION` */
export function kubernetesPlugins(options: KubernetesOptions | undefined): AnyPlugin[] {
  return options === undefined ? [] : [kubernetes(checkKubernetes(options))]
}

/** Connects a node's catalog to a Kubernetes cluster. The implementation is imported lazily, when the node starts. */
function kubernetes(settings: KubernetesSettings): Plugin {
  return {
    name: 'kubernetes',
    setup(context) {
      const stop = new AbortController()
      let controller: Controller | undefined
      context.hook('start', async () => {
        const { startController } = await import('./controller.ts')
        // A message starts with its subject. Each subject gets its own rate limit.
        const warn = ({ code, message }: Finding): void => context.warn({ code, message, peer: message.split(': ')[0] })
        controller = await startController(context.node as unknown as CatalogNodeApi, settings, warn, stop.signal)
      })
      context.hook('leave', () => {
        stop.abort()
        return controller?.leave()
      })
      context.hook('closing', () => stop.abort())
      context.diagnose(() => controller?.problems ?? [])
      return {}
    },
  }
}
