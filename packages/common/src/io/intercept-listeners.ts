import type { EventEmitter } from 'events'

type Listener = ((...args: unknown[]) => unknown) & { listener?: unknown }

/** Runs around each call of a listener. It must invoke `call` once, and should return its result. */
export type Interceptor = (event: string, args: readonly unknown[], call: () => unknown) => unknown

/** The key is global, so that all loaded copies of this module share one wrapper per listener. */
const INTERCEPTORS = Symbol.for('hearsay.interceptors')

/**
 * Intercepts the calls of an emitter's current and future listeners. An emitter discards the promise of an
 * asynchronous listener, so there is no other way to wait for that listener. `off()` and `listeners()` still work with
 * the original functions.
 *
 * @param events - The events whose listeners are wrapped. Default: all. Only the first call for an emitter sets them.
 * @returns A function that removes the interceptor.
 */
export function interceptListeners(
  emitter: EventEmitter,
  interceptor: Interceptor,
  events?: readonly string[],
): () => void {
  const interceptors = (Reflect.get(emitter, INTERCEPTORS) as Set<Interceptor> | undefined) ?? install(emitter, events)
  interceptors.add(interceptor)
  return () => void interceptors.delete(interceptor)
}

function install(emitter: EventEmitter, events: readonly string[] | undefined): Set<Interceptor> {
  const interceptors = new Set<Interceptor>()
  /** A listener from `once()` removes itself, but the emitter holds its wrapper. */
  const wrappers = new WeakMap<Listener, Listener>()
  const isWanted = (event: unknown): event is string => typeof event === 'string' && (events?.includes(event) ?? true)
  const wrap = (event: string, listener: Listener): Listener => {
    const wrapper: Listener = (...args) => {
      let call = (): unknown => listener.apply(emitter, args)
      for (const intercept of interceptors) call = intercept.bind(undefined, event, args, call)
      return call()
    }
    if (listener.listener !== undefined) wrappers.set(listener, wrapper)
    return Object.assign(wrapper, { listener: listener.listener ?? listener })
  }
  const define = (key: string | symbol, value: unknown): unknown =>
    Object.defineProperty(emitter, key, { value, writable: true, configurable: true })
  for (const event of emitter.eventNames().filter(isWanted)) {
    const listeners = emitter.rawListeners(event) as Listener[]
    emitter.removeAllListeners(event)
    for (const listener of listeners) emitter.on(event, wrap(event, listener))
  }
  for (const method of ['on', 'addListener', 'prependListener'] as const) {
    const add = emitter[method].bind(emitter)
    define(method, (event: string | symbol, listener: Listener) =>
      add(event, isWanted(event) && typeof listener === 'function' ? wrap(event, listener) : listener),
    )
  }
  const remove = emitter.removeListener.bind(emitter)
  define('removeListener', (event: string, listener: Listener) => remove(event, wrappers.get(listener) ?? listener))
  define(INTERCEPTORS, interceptors)
  return interceptors
}
