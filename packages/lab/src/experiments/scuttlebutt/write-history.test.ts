import { describe, expect, it } from 'vitest'
import type { PeerId } from '../../../../hearsay/src/core/env.ts'
import type { KeyChangedEvent } from '../../protocols/scuttlebutt/events.ts'
import type { DigestEntry, Update } from '../../protocols/scuttlebutt/messages.ts'
import { WriteHistory } from './write-history.ts'

type NodeState = Parameters<WriteHistory['check']>[1]

const A = 0 as PeerId

function written(key: string, byte: number): KeyChangedEvent {
  return { type: 'key-changed', peer: A, key, value: Uint8Array.of(byte) }
}

function update(key: string, byte: number, version: number): Update {
  return { key, value: Uint8Array.of(byte), version }
}

/** Returns a node with the given state for node 0. */
function nodeWith(instance: number, version: number, ...entries: readonly Update[]): NodeState {
  const line: DigestEntry = { peer: A, instance, version, checksum: 0 }
  return { digest: () => [line], entries: () => entries }
}

/** Returns a history in which node 0 has written x, y and x again in instance 5. */
function createHistory(): WriteHistory {
  const history = new WriteHistory(2)
  expect(history.check(0, nodeWith(5, 0), [])).toBeUndefined()
  const own = nodeWith(5, 3, update('y', 2, 2), update('x', 3, 3))
  expect(history.check(0, own, [written('x', 1), written('y', 2), written('x', 3)])).toBeUndefined()
  return history
}

describe('WriteHistory', () => {
  it('accepts any prefix of the writes, with or without overwritten values', () => {
    expect(createHistory().check(1, nodeWith(5, 3, update('y', 2, 2), update('x', 3, 3)), [])).toBeUndefined()
    expect(createHistory().check(1, nodeWith(5, 2, update('x', 1, 1), update('y', 2, 2)), [])).toBeUndefined()
    expect(createHistory().check(1, nodeWith(5, 2, update('y', 2, 2)), [])).toBeUndefined()
  })

  it('rejects a node that advertises a version but is missing an earlier write', () => {
    expect(createHistory().check(1, nodeWith(5, 3, update('x', 3, 3)), [])).toContain(
      'version 2 of y is missing below 3',
    )
    expect(createHistory().check(1, nodeWith(5, 3, update('x', 1, 1), update('y', 2, 2)), [])).toContain('is missing')
  })

  it('rejects a node that has a value that was never written', () => {
    expect(createHistory().check(1, nodeWith(5, 2, update('y', 9, 2)), [])).toContain('does not match any write')
    expect(createHistory().check(1, nodeWith(5, 2, update('x', 3, 3), update('y', 2, 2)), [])).toContain(
      'does not match any write',
    )
    expect(createHistory().check(1, nodeWith(5, 4), [])).toContain('version 4 was never written')
    expect(createHistory().check(1, nodeWith(6, 0), [])).toContain('instance 6 does not exist')
  })

  it('rejects a node whose version decreases, unless it restarted', () => {
    const history = createHistory()
    expect(history.check(1, nodeWith(5, 2, update('y', 2, 2)), [])).toBeUndefined()
    expect(history.check(1, nodeWith(5, 1, update('x', 1, 1)), [])).toContain('version 2 became instance 5, version 1')
    history.reset(1)
    expect(history.check(1, nodeWith(5, 0), [])).toBeUndefined()
  })
})
