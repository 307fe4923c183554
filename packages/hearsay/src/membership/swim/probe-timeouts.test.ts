import { expect, it } from 'vitest'
import { PROFILES } from './options.ts'
import { ProbeTimeouts } from './probe-timeouts.ts'

it('follows the formulas of RFC 6298', () => {
  const timeouts = new ProbeTimeouts(PROFILES.lan)
  expect(timeouts.of('b')).toBeUndefined()
  timeouts.record('b', 100)
  expect(timeouts.of('b')).toBe(100 + 4 * 50)
  timeouts.record('b', 180)
  expect(timeouts.of('b')).toBe(110 + 4 * 57.5)
})

it('keeps a minimum margin, stays within the probe interval, and forgets removed members', () => {
  const timeouts = new ProbeTimeouts(PROFILES.lan)
  timeouts.record('near', 1)
  timeouts.record('far', 600)
  expect([timeouts.of('near'), timeouts.of('far')]).toEqual([51, 1000])
  timeouts.retain((node) => node === 'far')
  expect([timeouts.of('near'), timeouts.of('far')]).toEqual([undefined, 1000])
})
