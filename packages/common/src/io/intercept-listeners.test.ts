import { EventEmitter } from 'node:events'
import { expect, it } from 'vitest'
import { interceptListeners } from './intercept-listeners.ts'

it('sees the results of earlier and later listeners, and keeps once(), off() and listeners() working', () => {
  const first = () => 1
  const second = () => 2
  const third = () => 3
  const emitter = new EventEmitter().once('a', first).on('b', third)
  const results: unknown[] = []
  const stop = interceptListeners(emitter, (_event, _args, call) => results.push(call()), ['a'])
  emitter.on('a', second).prependOnceListener('a', third)
  expect(emitter.listeners('a')).toEqual([third, first, second])
  for (const event of ['a', 'b', 'a']) emitter.emit(event)
  stop()
  emitter.emit('a')
  expect(results).toEqual([3, 1, 2, 2])
  expect(emitter.off('a', second).listenerCount('a')).toBe(0)
})

// regression: socket-once-leaks-on-node-26
it('calls and removes a listener from once(), whatever Node.js calls its wrapper', () => {
  let calls = 0
  const emitter = new EventEmitter().once('a', () => calls++)
  Object.defineProperty(emitter.rawListeners('a')[0], 'name', { value: 'renamed' })
  interceptListeners(emitter, (_event, _args, call) => call())
  for (let i = 0; i < 2; i++) emitter.emit('a')
  expect([calls, emitter.listenerCount('a')]).toEqual([1, 0])
})
