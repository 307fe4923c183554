import { describe, expect, it } from 'vitest'
import type { Member } from '../../../hearsay/src/node/api.ts'
import { HandlerQueue } from './handler-queue.ts'
import type { MemberChange, HandlerEvent } from './handler-event.ts'

const change = (event: MemberChange['event'], name: string): MemberChange => ({
  event,
  members: [{ name } as Member],
})

const user = (name: string, ltime: number, coalesce = false): HandlerEvent => ({
  event: 'user',
  user: { name, ltime, coalesce, payload: new Uint8Array(0) },
})

/** Empties the queue, and returns each batch as "event details". */
function drain(queue: HandlerQueue): string[] {
  const batches: string[] = []
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    const details =
      'members' in next ? next.members.map(({ name }) => name) : next.event === 'user' ? [next.user.ltime] : []
    batches.push(`${next.event} ${details.join()}`)
  }
  return batches
}

describe('HandlerQueue', () => {
  it('batches members with the same change, and keeps only each member’s latest change', () => {
    const queue = new HandlerQueue()
    for (const name of ['a', 'b', 'c']) queue.push(change('member-join', name), true)
    queue.push(user('deploy', 1), true)
    queue.push(change('member-failed', 'b'), true)
    queue.push(change('member-join', 'd'), true)
    expect(drain(queue)).toEqual(['member-join a,c,d', 'member-failed b', 'user 1'])
  })

  it('drops the join of a member that has since failed, even if the handler wants only joins', () => {
    const queue = new HandlerQueue()
    queue.push(change('member-join', 'a'), true)
    queue.push(change('member-failed', 'a'), false)
    expect(drain(queue)).toEqual([])
  })

  it('keeps every user event, except superseded coalescible ones', () => {
    const queue = new HandlerQueue()
    for (const ltime of [1, 2]) queue.push(user('deploy', ltime), true)
    for (const ltime of [3, 4]) queue.push(user('load', ltime, true), true)
    expect(drain(queue)).toEqual(['user 1', 'user 2', 'user 4'])
  })

  it('keeps member events through a flood of user events', () => {
    const queue = new HandlerQueue(2)
    queue.push(change('member-failed', 'a'), true)
    for (const ltime of [1, 2, 3]) queue.push(user('deploy', ltime), true)
    expect(drain(queue)).toEqual(['member-failed a', 'user 3'])
  })

  it('drops and counts the oldest events when full', () => {
    const queue = new HandlerQueue(2)
    for (const ltime of [1, 2, 3, 4]) queue.push(user('deploy', ltime), true)
    expect(queue.dropped).toBe(2)
    expect(drain(queue)).toEqual(['user 3', 'user 4'])
  })
})
