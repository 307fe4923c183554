/** hearsay/fastify: ties a node's lifecycle to a Fastify application. */
import type { FastifyInstance } from 'fastify'
import { checkValue, HearsayError } from 'hearsay-common'
import { lifecycleOf } from '../../node/leave.ts'
import { checkNode, createProbes, type ManagedNode, type ProbeOptions } from '../../platform/lifecycle/probes.ts'
import { Shutdown, type ShutdownOptions } from '../../platform/lifecycle/shutdown.ts'

/** Options for {@link fastifyHearsay}: a node, and the options of `createProbes()` and `handleShutdown()`. */
export interface FastifyHearsayOptions extends ProbeOptions, Omit<ShutdownOptions, 'server'> {
  readonly node: ManagedNode
  /**
   * Whether to shut down and exit on SIGTERM, SIGINT and the other causes of `handleShutdown()`. Turn it off if
   * something else calls `app.close()`. Default: `true`.
   */
  readonly signals?: boolean | undefined
}

/** The method that Fastify gets from its plugin loader, avvio. */
interface Closable {
  onClose(hook: () => Promise<void>): unknown
}

/**
 * A Fastify plugin that answers `GET /livez` and `GET /readyz`, and runs the steps of `handleShutdown()` on a signal or
 * on `app.close()`. In any order of registration, `preClose` hooks run while the node still works, and `onClose` hooks
 * run after it has left. If a signal arrives while the application is still loading, only the node is shut down.
 *
 * If the application has listened, `app.close()` rejects with `ERR_OUTCOME_UNKNOWN` where `handleShutdown()` would exit
 * with 1.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_UNSUPPORTED` if the version of Fastify is not supported.
 * @example
 * const app = (await import('fastify')).fastify()
 * await app.register(fastifyHearsay, { node })
 * await app.listen({ port: 8080 })
 */
export async function fastifyHearsay(app: FastifyInstance, options: FastifyHearsayOptions): Promise<void> {
  const { node, waitFor, signals = true, ...rest } = options
  checkNode('the option "node" of fastifyHearsay', node)
  checkValue('signals', signals, 'boolean')
  if (typeof Reflect.get(app, 'onClose') !== 'function')
    throw new HearsayError(
      'ERR_UNSUPPORTED',
      `Fastify ${app.version} lacks onClose(): upgrade hearsay, or use handleShutdown()`,
    )
  const { live, ready } = createProbes(node, { waitFor })
  for (const [path, probe] of Object.entries({ '/livez': live, '/readyz': ready }))
    app.get(path, { logLevel: 'silent' }, async (_request, reply) => {
      const response = probe() // Fastify cannot answer a HEAD request with a `Response`
      reply.code(response.status).headers(Object.fromEntries(response.headers))
      return response.text()
    })

  const shutdown = new Shutdown(node, { ...rest, server: app.server })
  // Fastify opens a server for each address of `localhost`, and exposes only the first.
  app.addHook('onRequest', (request, reply, done) => {
    shutdown.servers.adopt(request.raw, reply.raw)
    shutdown.servers.frameworks.watchFastifyRoute(request) // also if a hook answers, so that no handler starts
    done()
  })

  let isStopRequested = false
  /** Whether the application finished loading before the shutdown began. */
  let hasStarted = false
  let hasListened = false
  let onPreClosed = (): void => {}
  const preClosed = new Promise<void>((resolve) => (onPreClosed = resolve))
  const leave = (): Promise<void> => {
    onPreClosed()
    return shutdown.leave()
  }
  // The `onClose` hook that was added last runs first. Just before `onReady`, Fastify adds the one that answers requests
  // with 503, runs the `preClose` hooks and closes the server. Unlike `addHook()`, `onClose()` works after the start.
  const closeNext = (hook: () => Promise<void>): void => void (app as unknown as Closable).onClose(hook)
  app.addHook('onReady', async () => {
    hasStarted = !lifecycleOf(node).isStopping
    closeNext(() => shutdown.drain())
  })
  app.addHook('preClose', async () => closeNext(leave))
  app.addHook('onListen', async () => void (hasListened = true))
  app.addHook('onClose', async () => {
    await leave() // in case another `preClose` hook has failed, which skips the one above
    if (isStopRequested) return
    await shutdown.finish()
    if (hasListened) shutdown.problems.assertNone() // the lone node of a test with `inject()` always loses its state
  })
  if (!signals) return
  shutdown.onStopRequest(async () => {
    isStopRequested = true
    // `app.close()` would end Fastify's loading phase, so the application's remaining calls would hang or throw.
    if (!hasStarted) return shutdown.finish()
    const closing = app.close().catch((error: unknown) => shutdown.problems.report('app.close() failed', error))
    await shutdown.run('the preClose hooks', 'beforeLeave', () => Promise.race([preClosed, closing]))
    await shutdown.leave()
    await shutdown.run('app.close()', 'framework', () => closing)
    await shutdown.finish()
  })
}

// What fastify-plugin sets: the hooks then belong to the application, instead of an encapsulated context.
Object.assign(fastifyHearsay, {
  [Symbol.for('skip-override')]: true,
  [Symbol.for('plugin-meta')]: { name: 'hearsay', fastify: '4.x || 5.x' },
})
