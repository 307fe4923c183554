import { expect, it } from 'vitest'
import { virtualNetwork } from '../../packages/hearsay/src/testing/index.ts'
import { admissionAttacker } from '../simulation/byzantine/admission.ts'

// regression: invented-members
it('detects a crash before it has removed the invented members around it', async () => {
  const net = virtualNetwork({ seed: 1 })
  const swim = { probeIntervalMs: 100, probeTimeoutMs: 50, suspicionMaxTimeoutMult: 60 }
  const a = await net.createNode({ name: 'a', swim })
  const b = await net.createNode({ name: 'b', swim, join: 'a', plugins: [admissionAttacker()] })
  // A member that has never answered a probe can take the maximum suspicion timeout to fail, like an invented one.
  await net.advance(1000)
  b.admissionAttacks.invent('a', 500)
  await net.advance(100)
  expect(a.members().length).toBeGreaterThan(200)
  net.crash(b)
  await net.advance(2000)
  expect(a.member('b')?.status).toBe('failed')
  expect(a.stats().liveMembers).toBeGreaterThan(100)
})
