// Preloaded with `--expose-gc --import` into the processes whose resources are measured. Prints a sample on SIGUSR2.
import assert from 'node:assert/strict'
import { createHook } from 'node:async_hooks'
import { readdirSync } from 'node:fs'
import { getHeapCodeStatistics } from 'node:v8'
import type * as Platform from 'hearsay/unstable/node'
import { heapInUse } from '../../support/heap.ts'

// The processes run the built package. The build would point a static import at another copy of the class.
const { TimerDriver } = (await import(import.meta.resolve('hearsay/unstable/node'))) as typeof Platform

/** The timers of Node.js, including unreferenced ones, which `getActiveResourcesInfo()` omits. */
const nodeTimers = new Set<number>()
createHook({
  init: (id, type) => void (type === 'Timeout' && nodeTimers.add(id)),
  destroy: (id) => void nodeTimers.delete(id),
}).enable()

/** The due time of each protocol timer. They all share one timer of Node.js. */
const protocolTimers = new Map<number, number>()
const { setTimer, clearTimer } = Object.getOwnPropertyDescriptors(TimerDriver.prototype)
TimerDriver.prototype.setTimer = function (delayMs, kind, key) {
  const timer = setTimer.value?.call(this, delayMs, kind, key) as number
  protocolTimers.set(timer, performance.now() + delayMs)
  return timer
}
TimerDriver.prototype.clearTimer = function (timer) {
  protocolTimers.delete(timer)
  clearTimer.value?.call(this, timer)
}

/** V8 keeps compiling functions for a long time, which is not a leak. */
function compiledBytes(): number {
  const code = getHeapCodeStatistics()
  return code.code_and_metadata_size + code.bytecode_and_metadata_size
}

process.on('SIGUSR2', () => {
  for (const [timer, dueAt] of protocolTimers) if (dueAt < performance.now()) protocolTimers.delete(timer)
  assert(protocolTimers.size > 0, 'the probe does not see the protocol timers')
  const sample = {
    heap: heapInUse() - compiledBytes(),
    descriptors: readdirSync('/proc/self/fd').length,
    timers: nodeTimers.size + protocolTimers.size,
  }
  process.stdout.write(`${JSON.stringify({ sample })}\n`)
})
