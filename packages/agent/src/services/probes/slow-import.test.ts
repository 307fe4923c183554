import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Check } from '../definitions.ts'
import { CheckTls } from './check-tls.ts'
import type { CheckResult, Probe } from './probe.ts'
import { ProbeScheduler } from './scheduler.ts'

const TIMEOUT_MS = 10

vi.mock('./tcp.ts', async () => {
  await sleep(10 * TIMEOUT_MS)
  const probeTcp: Probe = async (_check, signal) => ({ status: signal.aborted ? 'critical' : 'passing', output: '' })
  return { probeTcp }
})

it("does not count the time that a busy agent needs to load a probe toward the first check's timeout", async () => {
  const scheduler = new ProbeScheduler(new CheckTls(undefined, console))
  const check = { id: 'web', serviceId: '', type: 'tcp', intervalMs: 600_000, timeoutMs: TIMEOUT_MS } as Check
  const result = await new Promise<CheckResult>((resolve) => onTestFinished(scheduler.start(check, 0, resolve)))
  expect(result.status).toBe('passing')
})
