import { afterEach, expect, it, type TestContext, vi } from 'vitest'
import type { PeerProgram } from './peers.ts'
import { requirePeer } from './skips.ts'

const MISSING_PROGRAM = 'no-such-program' as PeerProgram

function skips(): string[] {
  const reasons: string[] = []
  requirePeer(MISSING_PROGRAM, { skip: (reason: string) => reasons.push(reason) } as unknown as TestContext)
  return reasons
}

afterEach(() => vi.unstubAllEnvs())

it('skips a test whose required program is missing', () => {
  vi.stubEnv('CI', '')
  expect(skips()).toHaveLength(1)
})

it('fails a test whose required program is missing in CI', () => {
  vi.stubEnv('CI', 'true')
  expect(skips).toThrow('nothing may be skipped')
})
