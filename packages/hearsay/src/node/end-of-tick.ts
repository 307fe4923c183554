import { safely } from './safely.ts'

const waiting: (() => void)[] = []

/** As `process.nextTick`, but one tick does for all: who passes a message on has something to do for each of many links. */
export function atEndOfTick(action: () => void): void {
  if (waiting.push(action) === 1) process.nextTick(runWaiting)
}

function runWaiting(): void {
  for (const action of waiting.splice(0)) safely(action)
}
