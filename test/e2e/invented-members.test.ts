import { expect, it, onTestFinished } from 'vitest'
import { createNode } from '../../packages/hearsay/src/index.ts'
import { admissionAttacker } from '../simulation/byzantine/admission.ts'

// regression: invented-members
it('detects a crash before it has removed the invented members around it', async () => {
  const options = {
    bind: '127.0.0.1:0',
    swim: { probeIntervalMs: 100, probeTimeoutMs: 50, suspicionMaxTimeoutMult: 60 },
  }
  const a = await createNode({ ...options, name: 'a' })
  const b = await createNode({ ...options, name: 'b', join: a.address, plugins: [admissionAttacker()] })
  onTestFinished(async () => void (await Promise.all([a.close(), b.close()])))
  await b.ready()
  // A member that has never answered a probe can take the maximum suspicion timeout to fail, like an invented one.
  await expect.poll(() => a.stats().roundTrips.count, { timeout: 20_000 }).toBeGreaterThan(0)
  b.admissionAttacks.invent('a', 500)
  await expect.poll(() => a.members().length, { timeout: 20_000 }).toBeGreaterThan(200)
  await b.close()
  await expect.poll(() => a.member('b')?.status, { timeout: 20_000 }).toBe('failed')
  expect(a.stats().liveMembers).toBeGreaterThan(100)
})
