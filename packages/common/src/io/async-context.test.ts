import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { afterEach, describe, expect, it } from 'vitest'
import { bindCallbacks, ContextEmitter, detached } from './async-context.ts'

const tenant = new AsyncLocalStorage<string>()
afterEach(() => tenant.disable())

describe('a ContextEmitter', () => {
  it.each(['on', 'addListener', 'once', 'prependListener', 'prependOnceListener'] as const)(
    'calls a listener of %s() in the context in which it was added, and can remove it',
    (add) => {
      const emitter = new ContextEmitter()
      const seen: unknown[] = []
      function listener(this: unknown, value: number): void {
        seen.push([tenant.getStore(), value, this === emitter])
      }
      tenant.run('a', () => emitter[add]('tick', listener))
      expect(emitter.listeners('tick')).toEqual([listener])
      for (const value of [1, 2]) tenant.run('b', () => emitter.emit('tick', value))
      expect(seen).toEqual((/once/i.test(add) ? [1] : [1, 2]).map((value) => ['a', value, true]))
      expect(emitter.removeAllListeners()[add]('tick', listener).off('tick', listener).listenerCount('tick')).toBe(0)
    },
  )

  it('keeps one context per registration of a function', () => {
    const emitter = new ContextEmitter()
    const seen: unknown[] = []
    const listener = (): void => void seen.push(tenant.getStore())
    for (const name of ['a', 'b']) tenant.run(name, () => emitter.on('tick', listener))
    emitter.emit('tick')
    expect(seen).toEqual(['a', 'b'])
  })

  it('works with events.once(), and rejects a listener that is not a function', async () => {
    const emitter = new ContextEmitter()
    const next = once(emitter, 'tick')
    emitter.emit('tick', 1)
    expect([await next, emitter.eventNames()]).toEqual([[1], []])
    expect(() => emitter.on('tick', 1 as never)).toThrow('listener')
  })
})

describe('the context of a callback', () => {
  it('is empty if it is detached', () => {
    expect(tenant.run('a', () => detached(() => tenant.getStore()))).toBeUndefined()
  })

  it('is that of the call that took the options, whose other values stay as they are', () => {
    const codec = (): void => {}
    const options = tenant.run('a', () => bindCallbacks({ read: () => tenant.getStore(), codec, limit: 1 }))
    expect([tenant.run('b', options.read), options.codec, options.limit]).toEqual(['a', codec, 1])
  })
})
