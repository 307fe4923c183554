import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { ApiError } from './api-server.ts'
import type { Write } from './import.ts'
import { Writer } from './writer.ts'

const write = (verb: Write['verb'], name: string): Write => ({
  verb,
  resource: 'services',
  object: { metadata: { namespace: 'shop', name } },
})

/** Returns a writer, and a function that submits a plan and returns the names that were sent. */
function setUp(
  status: (name: string) => number = () => 200,
): [Writer, (writes: Write[], now: number, isStandby?: boolean) => Promise<string[]>] {
  const sent: string[] = []
  const send = ({ object: { metadata } }: Write): Promise<void> => {
    sent.push(metadata.name)
    return status(metadata.name) === 200 ? Promise.resolve() : Promise.reject(new ApiError(status(metadata.name), 'no'))
  }
  const writer = new Writer({ write: send }, () => {})
  return [
    writer,
    async (writes, now, isStandby = false) => {
      writer.submit(writes, isStandby, now)
      await nextTurn()
      return sent.splice(0)
    },
  ]
}

it('deletes after it creates, and does not repeat a write whose event is still on its way', async () => {
  const [, submit] = setUp()
  const plan = [write('delete', 'old'), write('create', 'new')]
  expect([await submit(plan, 0), await submit(plan, 100)]).toEqual([['new', 'old'], []])
})

it('on standby, sends only the writes that the active importer leaves undone', async () => {
  const [, submit] = setUp()
  expect(await submit([write('patch', 'done'), write('patch', 'left')], 0, true)).toEqual([])
  expect(await submit([write('patch', 'left'), write('patch', 'recent')], 5000, true)).toEqual(['left'])
})

it('does not let failing writes starve a new one', async () => {
  const [writer, submit] = setUp((name) => (name === 'good' ? 200 : 422))
  const failing = Array.from({ length: 32 }, (_, i) => write('create', `bad-${i}`))
  await submit(failing, 0)
  expect(await submit([...failing, write('create', 'good')], 60_000)).toContain('good')
  expect(writer.problems).toHaveLength(32)
  await submit([], 60_001)
  expect(writer.problems).toEqual([])
})

it('reports a version conflict only if it persists', async () => {
  const [writer, submit] = setUp(() => 409)
  const counts = []
  for (const now of [0, 60_000, 120_000])
    counts.push(await submit([write('create', 'web')], now).then(() => writer.problems.length))
  expect(counts).toEqual([0, 0, 1])
})
