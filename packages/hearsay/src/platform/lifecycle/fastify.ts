/** hearsay/fastify: ties a node's lifecycle to a Fastify application. */
import type { FastifyInstance } from 'fastify'
import { checkValue } from 'hearsay-common'
import { DEFAULT_LEAVE_TIMEOUT_MS, lifecycleOf } from '../../node/leave.ts'
import { checkNode, createProbes, type ManagedNode, type ProbeOptions } from './probes.ts'
import { closeClients, divertPeers, type ShutdownOptions, watchSignals } from './shutdown.ts'

/** Options for {@link fastifyHearsay}: a node, and the options of `createProbes()` and `handleShutdown()`. */
export interface FastifyHearsayOptions extends ProbeOptions, Omit<ShutdownOptions, 'server'> {
  readonly node: ManagedNode
  /** Whether to shut down on SIGTERM and SIGINT. Turn it off if something else calls `app.close()`. Default: `true`. */
  readonly signals?: boolean | undefined
}

/**
 * A Fastify plugin that answers `GET /livez` and `GET /readyz`, shuts down on SIGTERM and SIGINT, and leaves the cluster on
 * `app.close()`. Register it before other plugins, so that their `onClose` hooks can still use the node.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * const app = (await import('fastify')).fastify()
 * await app.register(fastifyHearsay, { node })
 * await app.listen({ port: 8080 })
 */
export async function fastifyHearsay(app: FastifyInstance, options: FastifyHearsayOptions): Promise<void> {
  const { node, waitFor, signals = true, ...shutdown } = options
  checkNode('the option "node" of fastifyHearsay', node)
  checkValue('signals', signals, 'boolean')
  const { live, ready } = createProbes(node, { waitFor })
  app.get('/livez', { logLevel: 'silent' }, async () => live())
  app.get('/readyz', { logLevel: 'silent' }, async () => ready())

  let isSignaled = false
  const beforeLeave = async (): Promise<void> => {
    isSignaled = true
    try {
      await shutdown.beforeLeave?.()
    } finally {
      await app.close()
    }
  }
  if (signals) {
    const { servers } = watchSignals(node, { ...shutdown, server: app.server, beforeLeave })
    // Fastify opens a server for each address of `localhost`, and exposes only the first.
    app.addHook('onRequest', ({ raw }, reply, done) => {
      servers.adopt(raw, reply.raw)
      done()
    })
  }
  app.addHook('preClose', async () => {
    if (isSignaled) return
    lifecycleOf(node).isStopping = true
    await divertPeers(node, DEFAULT_LEAVE_TIMEOUT_MS / 2)
    closeClients(node).catch((err: unknown) => app.log.error({ err }, 'closing socket.io failed'))
  })
  app.addHook('onClose', async () => {
    if (isSignaled) return
    await shutdown.beforeLeave?.()
    await node.leave()
    await shutdown.afterLeave?.()
  })
}

// What fastify-plugin sets: the hooks then belong to the application, instead of an encapsulated context.
Object.assign(fastifyHearsay, {
  [Symbol.for('skip-override')]: true,
  [Symbol.for('plugin-meta')]: { name: 'hearsay', fastify: '5.x' },
})
