import { describe, expect, it } from 'vitest'
import { checkHandler, parseHandler } from './handler-options.ts'

describe('a handler on the command line', () => {
  it('is a filter and a command, as in Serf', () => {
    expect(parseHandler('member-join,user:deploy=notify --level=2 "a b"')).toEqual({
      on: 'member-join,user:deploy',
      run: ['notify', '--level=2', 'a b'],
    })
    expect(parseHandler('notify.sh')).toEqual({ run: ['notify.sh'] })
    expect(parseHandler('=notify.sh')).toEqual({ run: ['notify.sh'] })
  })

  it('is rejected if it has only a filter, which Serf would run as a program', () => {
    expect(() => parseHandler('user')).toThrow('"user" is an event filter without a command: write user=COMMAND')
  })
})

describe('handler options', () => {
  it('have defaults', () => {
    const defaults = { on: '*', format: 'serf', timeoutMs: 30_000, onStart: false }
    expect(checkHandler({ run: ['x'] })).toEqual({ ...defaults, run: ['x'] })
    const unset = { on: undefined, format: undefined, timeoutMs: undefined, onStart: undefined }
    expect(checkHandler({ ...unset, run: ['x'] })).toEqual({ ...defaults, run: ['x'] })
  })

  it('are rejected if invalid', () => {
    for (const [options, message] of [
      [{ run: [] }, 'run is empty, but must name a program'],
      [{ run: ['x'], on: 'joins' }, 'unknown handler event "joins"'],
      [{ run: ['x'], format: 'xml' as 'json' }, 'format is "xml", but must be'],
      [{ run: ['x'], timeoutMs: 0 }, 'timeoutMs is 0, but must be from 1 to'],
    ] as const)
      expect(() => checkHandler(options)).toThrow(message)
  })
})
