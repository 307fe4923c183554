import { PassThrough } from 'node:stream'
import { stripVTControlCharacters } from 'node:util'
import { describe, expect, it } from 'vitest'
import type { EventLine } from '../../index.ts'
import type { Member } from '../../../../hearsay/src/node/api.ts'
import { describeAggregate, describeEvent, describeTags, timeOfDay } from './describe.ts'
import { Output, outputMode } from './output.ts'
import { createScreen } from './screen.ts'
import { terminalSize } from './terminal-size.ts'
import { wrapText } from './wrap-text.ts'

function written(mode: 'human' | 'tsv' | 'json', act: (output: Output) => void): string {
  let text = ''
  act(new Output(mode, (more) => (text += more)))
  return stripVTControlCharacters(text) // color support depends on the environment
}

const HEADER = ['NAME', 'TAGS']
const ROWS = [
  ['a', 'role=web'],
  ['longer\tname', ''],
]

describe('Output', () => {
  it('writes a table with a header on a terminal', () => {
    const lines = written('human', (output) => output.rows(HEADER, ROWS)).split('\n')
    expect(lines[0]).toMatch(/NAME {2,}.*TAGS/)
    expect(lines[1]).toMatch(/^a {2,}role=web$/)
    expect(lines).toHaveLength(4)
  })

  it('writes tab-separated rows without a header elsewhere, and escapes tabs in cells', () => {
    expect(written('tsv', (output) => output.rows(HEADER, ROWS))).toBe('a\trole=web\nlonger\\u0009name\t\n')
  })

  it('writes JSON when requested, with or without a terminal', () => {
    expect([outputMode(true, true), outputMode(false, true), outputMode(false, false)]).toEqual([
      'json',
      'human',
      'tsv',
    ])
    expect(written('json', (output) => output.json({ a: 1 }))).toBe('{"a":1}\n')
  })
})

describe('text formatters', () => {
  it('sort tags by key', () => {
    expect(describeTags({ zone: 'a', role: 'web' })).toBe('role=web, zone=a')
  })

  it('describe events, and escape terminal control characters', () => {
    const member = { name: 'web\u001b[1m', address: '10.0.0.1:7946' } as Member
    const event = { name: 'deploy', ltime: 1, coalesce: false, payload: 'djE=', text: 'v1' }
    expect(describeEvent({ type: 'fail', at: 0, member })).toBe('fail     web\\u001b[1m (10.0.0.1:7946)')
    expect(describeEvent({ type: 'event', at: 0, event })).toBe('event    deploy v1')
    expect(describeEvent({ type: 'event', at: 0, event: { ...event, text: null } })).toBe('event    deploy (djE=)')
    expect(describeEvent({ type: 'gap', at: 0, missed: 3 })).toBe('gap      3 events were missed')
    const unknownType = { type: 'moved', at: 0 } as unknown as EventLine // from a newer agent
    expect(describeEvent(unknownType)).toBe('moved')
  })

  it('describe quorum status, broken links and healing', () => {
    const view = { quorumStatus: 'minority' as const, members: 5, missing: ['b', 'c\u001b[1m'], brokenLinks: [] }
    const link = { from: 'a', to: 'b', isOneWay: true }
    const report = { returned: ['b'], missingMs: 17_300, phases: [], isComplete: false }
    const events: readonly EventLine[] = [
      { type: 'partition', at: 0, view },
      { type: 'partition', at: 0, view: { ...view, quorumStatus: 'majority', missing: [] } },
      { type: 'partition', at: 0, view: { ...view, quorumStatus: 'forming' } },
      { type: 'linkBroken', at: 0, link: { ...link, isBroken: true } },
      { type: 'linkBroken', at: 0, link: { ...link, isOneWay: false, isBroken: false } },
      { type: 'healing', at: 0, progress: { phase: 'membership', done: 3, total: 5 } },
      { type: 'healed', at: 0, report },
    ]
    expect(events.map(describeEvent)).toEqual([
      'quorum   minority of 5 members, missing: b, c\\u001b[1m',
      'quorum   majority of 5 members, none missing',
      'quorum   forming: too few members have joined',
      'link     a → b is down',
      'link     a ↔ b is restored',
      'healing  membership: 3 of 5',
      'healed   b returned after 17 s; recovery is incomplete',
    ])
  })

  it('describe an aggregate', () => {
    const about = (value: number): { value: number; error: number } => ({ value, error: 0 })
    const estimates = { nodes: about(14.0001), contributors: about(12), mean: about(0.123456) }
    expect(describeAggregate({ ...estimates, min: 0, max: 2.5 })).toBe('0.1235, from 0 to 2.5 on 12 of 14 nodes')
  })

  it('format the time to the millisecond', () => {
    expect(timeOfDay(Date.now())).toMatch(/^\d\d:\d\d:\d\d\.\d{3}$/)
  })
})

describe('terminalSize', () => {
  it('returns the reported size, or the default if none is reported', () => {
    expect(terminalSize({ rows: 50, columns: 132 })).toEqual({ rows: 50, columns: 132 })
    expect(terminalSize({ rows: 0, columns: 0 })).toEqual({ rows: 24, columns: 80 })
    expect(terminalSize({})).toEqual({ rows: 24, columns: 80 })
  })
})

describe('createScreen', () => {
  it('draws on a terminal that reports a size of zero', () => {
    const terminal = Object.assign(new PassThrough({ encoding: 'utf8' }), { rows: 0, columns: 0 })
    createScreen(terminal)('five agents run')
    expect(terminal.read()).toContain('five agents run')
  })
})

describe('wrapText', () => {
  it('breaks between words, never within one', () => {
    expect(wrapText('one two three', 8)).toEqual(['one two', 'three'])
    expect(wrapText('a incomprehensible b', 5)).toEqual(['a', 'incomprehensible', 'b'])
    expect(wrapText('', 5)).toEqual([''])
  })
})
