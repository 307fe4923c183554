import { expect, it } from 'vitest'
import { isPlausible, type QuorumMessage } from './messages.ts'
import { CLUSTER_ID } from './roster.ts'

it('refuses a cluster that nobody can have founded, and the ledger of another cluster than that of its sender', () => {
  const accepts = (cluster: number, id?: number): boolean =>
    isPlausible({ status: { cluster }, state: id === undefined ? undefined : { roster: { id } } } as QuorumMessage)
  const first = CLUSTER_ID.second
  expect([accepts(0), accepts(0, 0), accepts(first), accepts(first, first)]).not.toContain(false)
  expect([accepts(1), accepts(1, 1), accepts(first + 1, first), accepts(0, first)]).not.toContain(true)
})
