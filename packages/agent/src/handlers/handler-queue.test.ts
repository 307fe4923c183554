import { describe, expect, it } from 'vitest'
import type { Member } from '../../../hearsay/src/node/api.ts'
import { HandlerQueue } from './handler-queue.ts'
import type { MemberChange, Occurrence } from './occurrence.ts'

const change = (event: MemberChange['event'], name: string): MemberChange => ({
  event,
  members: [{ name } as Member],
})

const user = (name: string, ltime: number, coalesce = false): Occurrence => ({
  event: 'user',
  user: { name, ltime, coalesce, payload: new Uint8Array(0) },
})

/** Everything that waits, as "event what". */
function drain(queue: HandlerQueue): string[] {
  const told: string[] = []
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    const what =
      'members' in next ? next.members.map(({ name }) => name) : next.event === 'user' ? [next.user.ltime] : []
    told.push(`${next.event} ${what.join()}`)
  }
  return told
}

describe('the queue of a handler', () => {
  it('tells members together to whom the same happened, and of each only the latest', () => {
    const queue = new HandlerQueue()
    for (const name of ['a', 'b', 'c']) queue.push(change('member-join', name), true)
    queue.push(user('deploy', 1), true)
    queue.push(change('member-failed', 'b'), true)
    queue.push(change('member-join', 'd'), true)
    expect(drain(queue)).toEqual(['member-join a,c,d', 'member-failed b', 'user 1'])
  })

  it('forgets a join of who has failed since, even for a handler that is told of joins alone', () => {
    const queue = new HandlerQueue()
    queue.push(change('member-join', 'a'), true)
    queue.push(change('member-failed', 'a'), false)
    expect(drain(queue)).toEqual([])
  })

  it('keeps every user event, but for older ones that may be coalesced', () => {
    const queue = new HandlerQueue()
    for (const ltime of [1, 2]) queue.push(user('deploy', ltime), true)
    for (const ltime of [3, 4]) queue.push(user('load', ltime, true), true)
    expect(drain(queue)).toEqual(['user 1', 'user 2', 'user 4'])
  })

  it('is bounded: the oldest give way, and are counted', () => {
    const queue = new HandlerQueue(2)
    for (const ltime of [1, 2, 3, 4]) queue.push(user('deploy', ltime), true)
    expect(queue.dropped).toBe(2)
    expect(drain(queue)).toEqual(['user 3', 'user 4'])
  })
})
