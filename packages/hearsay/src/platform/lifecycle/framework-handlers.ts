import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { isPromise } from '../../node/running-work.ts'
import type { Exchange, Output } from './exchange.ts'

/** The hooks of a Fastify route that can run after the response has closed. */
const FASTIFY_HOOKS = [
  ...['onRequest', 'preParsing', 'preValidation', 'preHandler', 'preSerialization', 'onSend'],
  ...['onResponse', 'onError', 'onTimeout', 'onRequestAbort'],
]

/** A handler or hook of Fastify. Its arguments include the request, whose `raw` is the server's request. */
type FastifyFunction = (...args: ({ readonly raw?: object } | undefined)[]) => unknown

/** Receives the start and the end of each handler of one request. */
export type Tracked = Pick<Exchange, 'extend' | 'onHandled'>

/** The parts of the frameworks' diagnostics messages that are used. */
interface Message {
  readonly request: object
  readonly reply: { readonly raw: Output }
  readonly res: Output
}

/** Adds the promises of Fastify's and Express's handlers to their exchanges. The server's listener returns neither. */
export class FrameworkHandlers {
  readonly #exchanges: WeakMap<object, Tracked>
  readonly #routes = new WeakSet<object>()
  readonly #ends = new WeakMap<Message, (() => void) | undefined>()
  readonly #channels = Object.entries<(message: Message) => unknown>({
    'tracing:fastify.request.handler:start': ({ request }) => this.watchFastifyRoute(request),
    'tracing:fastify.request.handler:asyncEnd': ({ reply }) => this.#exchanges.get(reply.raw)?.onHandled(),
    // A call that has neither a result nor an error at its end has returned a promise.
    'tracing:express.router.request:end': (call) =>
      'result' in call || 'error' in call || this.#ends.set(call, this.#exchanges.get(call.res)?.extend()),
    'tracing:express.router.request:asyncEnd': (call) => this.#ends.get(call)?.(),
  }) as [string, (message: unknown) => unknown][]

  /** @param exchanges - Maps requests and responses to their exchanges. */
  constructor(exchanges: WeakMap<object, Tracked>) {
    this.#exchanges = exchanges
    for (const [name, listener] of this.#channels) subscribe(name, listener)
  }

  /**
   * Wraps the handler and the hooks of a request's route, once. This uses the route's internal context, because an
   * `onRoute` hook sees neither earlier routes nor the hooks from `addHook()`.
   */
  watchFastifyRoute(request: object): void {
    const key = Object.getOwnPropertySymbols(request).find(({ description }) => description === 'fastify.context')
    const route = key && (Reflect.get(request, key) as Record<string, unknown> | undefined)
    if (typeof route?.['handler'] !== 'function' || this.#routes.has(route)) return
    this.#routes.add(route)
    route['handler'] = this.#wrap(route['handler'] as FastifyFunction, true)
    // Routes share their error handlers, each of which inherits from the next outer one.
    for (
      let on = route['errorHandler'] as { func?: FastifyFunction };
      typeof on?.func === 'function';
      on = Object.getPrototypeOf(on)
    ) {
      if (!this.#routes.has(on)) on.func = this.#wrap(on.func)
      this.#routes.add(on)
    }
    for (const name of FASTIFY_HOOKS) {
      const hooks = route[name]
      // The hooks are replaced in place, because Fastify may be iterating over this array for the current request.
      if (Array.isArray(hooks))
        for (const [i, hook] of hooks.entries()) if (typeof hook === 'function') hooks[i] = this.#wrap(hook)
    }
  }

  dispose(): void {
    for (const [name, listener] of this.#channels) unsubscribe(name, listener)
  }

  #wrap(original: FastifyFunction, isHandler = false): FastifyFunction {
    const exchanges = this.#exchanges
    return function (this: unknown, ...args) {
      const result = original.apply(this, args)
      if (!isPromise(result)) return result
      const exchange = exchanges.get(args.findLast((arg) => arg?.raw)?.raw ?? {})
      if (exchange === undefined) return result
      const end = exchange.extend()
      const ended = result.then(end, end) // Fastify handles a rejection
      // Fastify 4 has no diagnostics channel for this. The extra step lets Fastify send the result first.
      if (isHandler) void ended.then(() => exchange.onHandled())
      return result
    }
  }
}
