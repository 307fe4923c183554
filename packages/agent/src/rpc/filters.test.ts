import { describe, expect, it } from 'vitest'
import type { Member } from '../../../hearsay/src/node/api.ts'
import type { CoalescedEvent } from '../../../hearsay/src/assembly/coalescer.ts'
import type { ReceivedQuery } from '../../../hearsay/src/features/serf/received-query.ts'
import { eventFilter } from './event-filter.ts'
import { memberBody } from './member-body.ts'
import { memberFilter } from './member-filter.ts'

const member: Member = {
  name: 'web-1',
  address: '[fe80::1]:7946',
  host: 'fe80::1',
  port: 7946,
  status: 'suspect',
  tags: { role: 'web' },
  incarnation: 1,
  versions: [1, 5, 2, 2, 5, 5],
  statusLtime: 1,
  transports: { datagram: true, stream: true },
  self: false,
} as unknown as Member

function passes(filter: { tags?: Record<string, string>; status?: string; name?: string }): boolean {
  const { tags = {}, status = '', name = '' } = filter
  return memberFilter({ Tags: new Map(Object.entries(tags)), Status: status, Name: name })(memberBody(member))
}

describe('memberFilter', () => {
  it('matches whole tags, statuses and names, and treats a suspect member as alive', () => {
    expect([
      passes({}),
      passes({ tags: { role: 'web' } }),
      passes({ status: 'alive' }),
      passes({ name: 'web-.' }),
    ]).toEqual([true, true, true, true])
    expect([passes({ tags: { role: 'we' } }), passes({ status: 'fail' }), passes({ name: 'web' })]).toEqual([
      false,
      false,
      false,
    ])
    expect([passes({ tags: { zone: '' } }), passes({ tags: { zone: '.+' } })]).toEqual([true, false])
  })

  it('anchors alternatives as Serf does: the first at the start, the last at the end', () => {
    expect([passes({ name: 'web|x' }), passes({ name: 'x|1' }), passes({ name: 'x|web' })]).toEqual([true, true, false])
  })

  it('rejects invalid and excessively expensive expressions', () => {
    expect(() => passes({ name: '(' })).toThrow()
    expect(() => passes({ name: '(a{1000}){1000}' })).toThrow(/use fewer repetitions/)
  })
})

describe('eventFilter', () => {
  const at = 1
  const join: CoalescedEvent = { type: 'join', at, members: [member] }
  const deploy: CoalescedEvent = {
    type: 'event',
    at,
    event: { name: 'deploy', payload: Uint8Array.of(1), ltime: 1, coalesce: false },
  }
  const load: CoalescedEvent = { type: 'query', at, query: { name: 'load' } as ReceivedQuery }

  function matched(text: string): (boolean | undefined)[] {
    return [join, deploy, load].map((event) => eventFilter(text)?.matches(event))
  }

  it('supports Serf’s event names, and named user events and queries', () => {
    expect(matched('')).toEqual([true, true, true])
    expect(matched('*')).toEqual([true, true, true])
    expect(matched('member-join,user')).toEqual([true, true, false])
    expect(matched('user:deploy,query:other')).toEqual([false, true, false])
    expect(matched('user:')).toEqual([false, true, false])
    expect(matched('user:other,query')).toEqual([false, false, true])
    expect(eventFilter('member-join')?.types).toEqual(['join'])
  })

  it('rejects a name that Serf does not have', () => {
    for (const text of ['join', 'member-join,', 'member-join:web-1', 'health'])
      expect(eventFilter(text)).toBeUndefined()
  })
})
