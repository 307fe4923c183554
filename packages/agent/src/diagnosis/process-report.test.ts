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

it.each([
  ['kubernetes:shop', 'kubernetes:shop'],
  ['postgres://app:secret@db/shop', '(hidden)'],
  [{ pool: { connectionString: 'postgres://app:secret@db/shop' } }, '(hidden)'],
])('shows the witness %j as %s', (witness, shown) => {
  const options = { key: undefined, witness }
  expect(redactedSettings(options)).toEqual({ witness: shown, encrypted: false })
})
