import { expect, it, onTestFinished, vi } from 'vitest'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { createNode } from '../../index.ts'
import { shardedMap, witness } from '../../plugins.ts'

it('prints that a witness is missing, if the application does not handle warnings', async () => {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => emitWarning.mockRestore())
  const bind = '127.0.0.1:0'
  await using a = await createNode({ name: 'a', bind, plugins: [shardedMap()] })
  await using b = await createNode({ name: 'b', bind, join: a.address, plugins: [shardedMap()] })
  await using third = await createNode({ name: 'third', bind, join: a.address, plugins: [witness()] })
  await Promise.all([a, b].map((node) => node.shardedMap('sessions').ready()))
  await waitUntil('the witness votes', () => a.quorum.status().voters.length === 3)
  const isPrinted = (): boolean => JSON.stringify(emitWarning.mock.calls).includes('ERR_NO_WITNESS')
  expect(isPrinted()).toBe(false)
  await third.leave()
  await waitUntil('the warning is printed', isPrinted, { timeoutMs: 30_000 })
}, 60_000)
