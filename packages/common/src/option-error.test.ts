import { describe, expect, it } from 'vitest'
import { OptionError } from './error-classes.ts'
import { unknownOption } from './errors.ts'

describe('OptionError', () => {
  it('reports the option, its value and the allowed values', () => {
    const error = new OptionError('swim', 'gossipNodes', 1.5, 'an integer')
    expect(error.message).toBe('swim.gossipNodes is 1.5, but must be an integer')
    expect(error).toMatchObject({ name: 'OptionError', code: 'ERR_BAD_OPTION', owner: 'swim', option: 'gossipNodes' })
  })

  it('suggests the closest name for an unknown option', () => {
    expect(unknownOption('swim', 'gosipNodes', 3, ['refute', 'gossipNodes']).message).toBe(
      'unknown swim option "gosipNodes"; did you mean "gossipNodes"? Valid names: refute, gossipNodes',
    )
  })
})
