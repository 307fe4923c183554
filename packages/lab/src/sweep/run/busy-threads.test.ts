import { expect, it } from 'vitest'
import { BusyThreads } from './busy-threads.ts'

/** Doubles numbers, and works on 0 for ever. */
const PROGRAM = `
import { parentPort } from 'node:worker_threads'
parentPort.on('message', ({ id, order }) => {
  if (order !== 0) parentPort.postMessage({ id, answer: order * 2 })
})`
const body = new URL(`data:text/javascript,${encodeURIComponent(PROGRAM)}`)

it('has short orders answered beside a long one, until it is told to end', async () => {
  const cancel = new AbortController()
  await using threads = new BusyThreads<number, number>(body, cancel.signal, 2)
  const ask = (order: number): Promise<number> => threads.ask(order, () => {})
  const long = expect(ask(0)).rejects.toThrow('enough')
  expect(await Promise.all([1, 2, 3].map(ask))).toEqual([2, 4, 6])
  cancel.abort(new Error('enough'))
  await long
  await expect(ask(4)).rejects.toThrow('enough')
})
