import { Command } from 'commander'
import { describe, expect, it } from 'vitest'
import { flagName, SETTINGS } from '../../config/settings.ts'
import { type CollectedFlags, flagsBySetting, settingOptions } from './agent-flags.ts'

/** Parses a command line and returns its values by setting. */
function parse(...args: string[]): Record<string, readonly string[]> {
  const command = new Command()
  for (const option of settingOptions()) command.addOption(option)
  return flagsBySetting(command.parse(args, { from: 'user' }).opts<CollectedFlags>())
}

describe('agent flags', () => {
  it('exist for every setting, and are returned under its key', () => {
    for (const setting of SETTINGS) expect(parse(`--${flagName(setting)}`, 'x')).toEqual({ [setting.key]: ['x'] })
  })

  it('accept aliases', () => {
    expect(parse('--event-handler', 'user=a', '--on', 'query=b')).toEqual({ handlers: ['user=a', 'query=b'] })
  })

  it('are empty for an empty command line', () => {
    expect(parse()).toEqual({})
  })

  it('keep repeated values in order', () => {
    expect(parse('--tag', 'a=1', '--join', 'x', '--tag', 'b=2', '--tag', 'a=3')).toEqual({
      tags: ['a=1', 'b=2', 'a=3'],
      join: ['x'],
    })
  })

  it('treat a switch without a value as "yes"', () => {
    expect(parse('--insecure-http', '--compress', 'no')).toEqual({ insecureHttp: ['yes'], compress: ['no'] })
  })
})
