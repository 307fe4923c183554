import { describe, expect, it } from 'vitest'
import type { Member } from '../../../hearsay/src/node/api.ts'
import type { UserEventDelivery } from '../../../hearsay/src/features/serf/serf-api.ts'
import type { ReceivedQuery } from '../../../hearsay/src/features/serf/received-query.ts'
import { eventFilter } from './event-filter.ts'
import type { HandlerEvent } from './handler-event.ts'

const member = { name: 'web-1' } as Member
const events: Readonly<Record<string, HandlerEvent>> = {
  join: { event: 'member-join', members: [member] },
  fail: { event: 'member-failed', members: [member] },
  deploy: { event: 'user', user: { name: 'deploy' } as UserEventDelivery },
  restart: { event: 'user', user: { name: 'restart' } as UserEventDelivery },
  load: { event: 'query', query: { name: 'load' } as ReceivedQuery },
}

function passing(filter: string): string[] {
  const isWanted = eventFilter(filter)
  return Object.keys(events).filter((name) => isWanted(events[name] as HandlerEvent))
}

describe('eventFilter', () => {
  it('follows Serf’s syntax', () => {
    expect(passing('*')).toEqual(Object.keys(events))
    expect(passing('member-join, member-failed')).toEqual(['join', 'fail'])
    expect(passing('user')).toEqual(['deploy', 'restart'])
    expect(passing('user:deploy,query:load')).toEqual(['deploy', 'load'])
    expect(passing('query:deploy,member-reap')).toEqual([])
  })

  it('suggests the closest event for an unknown one', () => {
    expect(() => eventFilter('member-fail')).toThrow(
      'unknown handler event "member-fail"; did you mean "member-failed"?',
    )
    expect(() => eventFilter('')).toThrow('unknown handler event')
  })
})
