import { safely } from './safely.ts'

const waiting: (() => void)[] = []

/**
 * Like `process.nextTick`, but shares one tick among all callbacks. Forwarding a message schedules one per connection.
 */
export function atEndOfTick(action: () => void): void {
  if (waiting.push(action) === 1) process.nextTick(runWaiting)
}

function runWaiting(): void {
  for (const action of waiting.splice(0)) safely(action)
}
