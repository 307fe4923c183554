import { describe, expect, it } from 'vitest'
import type { SerfEvent } from '../../../../hearsay/src/membership/serf/events.ts'
import { PendingEvent } from './pending-event.ts'

const DONE: SerfEvent = { type: 'leave-done' }
const pending = (): PendingEvent => new PendingEvent([1, 2], ({ type }) => type === 'leave-done')

describe('PendingEvent', () => {
  it('completes when the last member emits the event', () => {
    const both = pending()
    both.onEvent(1, DONE, 10)
    expect([both.isComplete, both.lastEmittedAt]).toEqual([false, 10])
    both.onEvent(2, DONE, 20)
    both.onEvent(1, DONE, 30)
    expect([both.isComplete, both.lastEmittedAt]).toEqual([true, 20])
  })

  it('keeps the time of the last emission when a pending member departs', () => {
    const item = pending()
    item.onEvent(1, DONE, 10)
    item.forget(2)
    expect([item.isComplete, item.lastEmittedAt]).toEqual([true, 10])
  })

  it('has no time if all members depart first', () => {
    const none = pending()
    none.forget(1)
    none.forget(2)
    none.onEvent(1, DONE, 10)
    expect([none.isComplete, none.lastEmittedAt]).toEqual([true, undefined])
  })
})
