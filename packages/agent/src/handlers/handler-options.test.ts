import { describe, expect, it } from 'vitest'
import { checkHandler, parseHandler } from './handler-options.ts'

describe('a handler on the command line', () => {
  it('is events and a command, as with Serf', () => {
    expect(parseHandler('member-join,user:deploy=notify --level=2 "a b"')).toEqual({
      on: 'member-join,user:deploy',
      run: ['notify', '--level=2', 'a b'],
    })
    expect(parseHandler('notify.sh')).toEqual({ run: ['notify.sh'] })
    expect(parseHandler('=notify.sh')).toEqual({ run: ['notify.sh'] })
  })

  it('that only says when is refused: Serf would run a program called "user"', () => {
    expect(() => parseHandler('user')).toThrow('"user" says when, but not what to run: write user=COMMAND')
  })
})

describe('the settings of a handler', () => {
  it('have defaults', () => {
    const defaults = { on: '*', format: 'serf', timeoutMs: 30_000, onStart: false }
    expect(checkHandler({ run: ['x'] })).toEqual({ ...defaults, run: ['x'] })
  })

  it('are refused where they cannot be', () => {
    for (const [options, message] of [
      [{ run: [] }, 'run is empty, but must name a program'],
      [{ run: ['x'], on: 'joins' }, '"joins" is no event'],
      [{ run: ['x'], format: 'xml' as 'json' }, 'format is "xml", but must be'],
      [{ run: ['x'], timeoutMs: 0 }, 'timeoutMs is 0, but must be from 1 to'],
    ] as const)
      expect(() => checkHandler(options)).toThrow(message)
  })
})
