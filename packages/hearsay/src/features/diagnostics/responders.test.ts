import fc from 'fast-check'
import { expect, it } from 'vitest'
import { virtualNetwork } from '../../testing/index.ts'
import { OPINION, SURVEY, VIEW } from './responders.ts'

it('responds to any diagnostic query within one datagram or not at all, without crashing', async () => {
  const net = virtualNetwork()
  const node = await net.createNode({ name: '\u0001'.repeat(128) }) // each character takes six in JSON
  const payloads = fc.uint8Array({ maxLength: 300 })
  await fc.assert(
    fc.asyncProperty(fc.constantFrom(SURVEY, VIEW, OPINION), payloads, async (label, payload) => {
      const query = node.diagnosis.ask(label, payload, { ack: false, timeoutMs: 10 })
      const answers = query.length // the local response is available immediately
      if (answers > 0) expect((await query.next()).value.payload.length).toBeLessThan(1024)
      if (label === SURVEY) expect(answers).toBe(1)
      query.end()
    }),
  )
  expect(node.isClosed).toBe(false)
})
