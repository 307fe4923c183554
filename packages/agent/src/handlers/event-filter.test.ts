import { describe, expect, it } from 'vitest'
import type { Member, UserEventDelivery } from '../../../hearsay/src/node/api.ts'
import type { ReceivedQuery } from '../../../hearsay/src/node/queries/received-query.ts'
import { eventFilter } from './event-filter.ts'
import type { Occurrence } from './occurrence.ts'

const member = { name: 'web-1' } as Member
const happenings: Readonly<Record<string, Occurrence>> = {
  join: { event: 'member-join', members: [member] },
  fail: { event: 'member-failed', members: [member] },
  deploy: { event: 'user', user: { name: 'deploy' } as UserEventDelivery },
  restart: { event: 'user', user: { name: 'restart' } as UserEventDelivery },
  load: { event: 'query', query: { name: 'load' } as ReceivedQuery },
}

function passing(filter: string): string[] {
  const isWanted = eventFilter(filter)
  return Object.keys(happenings).filter((name) => isWanted(happenings[name] as Occurrence))
}

describe('a filter of events', () => {
  it('is read as Serf reads it', () => {
    expect(passing('*')).toEqual(Object.keys(happenings))
    expect(passing('member-join, member-failed')).toEqual(['join', 'fail'])
    expect(passing('user')).toEqual(['deploy', 'restart'])
    expect(passing('user:deploy,query:load')).toEqual(['deploy', 'load'])
    expect(passing('query:deploy,member-reap')).toEqual([])
  })

  it('names the nearest event for one that is not known', () => {
    expect(() => eventFilter('member-fail')).toThrow(
      '"member-fail" is no event for a handler; did you mean "member-failed"?',
    )
    expect(() => eventFilter('')).toThrow('is no event')
  })
})
