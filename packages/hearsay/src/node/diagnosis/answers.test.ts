import fc from 'fast-check'
import { expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import { OPINION, SURVEY, VIEW } from './answers.ts'

it('a node answers whatever it is asked within a datagram, or not at all, and lives on', async () => {
  const net = virtualNetwork()
  const node = await net.createNode({ name: '\u0001'.repeat(128) }) // six characters each in JSON
  const payloads = fc.uint8Array({ maxLength: 300 })
  await fc.assert(
    fc.asyncProperty(fc.constantFrom(SURVEY, VIEW, OPINION), payloads, async (what, payload) => {
      const query = node.diagnosis.ask(what, payload, { ack: false, timeoutMs: 10 })
      const answers = query.length // its own answer is there at once
      if (answers > 0) expect((await query.next()).value.payload.length).toBeLessThan(1024)
      if (what === SURVEY) expect(answers).toBe(1)
      query.end()
    }),
  )
  expect(node.isClosed).toBe(false)
})
