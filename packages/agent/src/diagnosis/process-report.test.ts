import { expect, it } from 'vitest'
import { redactedSettings } from './process-report.ts'

it('removes secrets from the settings at any depth', () => {
  const options = { name: 'a', key: 'AAAA', rpc: { address: 'x', authKey: 'BBBB' }, tags: { role: 'web' } }
  expect(redactedSettings(options)).toEqual({
    name: 'a',
    rpc: { address: 'x' },
    tags: { role: 'web' },
    encrypted: true,
  })
})
