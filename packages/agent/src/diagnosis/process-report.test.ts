import { expect, it } from 'vitest'
import { plainSettings } from './process-report.ts'

it('shows settings without secrets, wherever they stand', () => {
  const options = { name: 'a', key: 'AAAA', rpc: { address: 'x', authKey: 'BBBB' }, tags: { role: 'web' } }
  expect(plainSettings(options)).toEqual({ name: 'a', rpc: { address: 'x' }, tags: { role: 'web' }, encrypted: true })
})
