import { execFile, fork } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { builtScript } from '../support/project.ts'
import { tracked } from '../support/tracked-child.ts'

it.each(['@fastify/rate-limit', '@nestjs/throttler', 'rate-limiter-flexible'])(
  'gives three processes with %s one limit',
  { timeout: 120_000 },
  async (name) => {
    const servers: { port: number; address: string }[] = []
    for (let i = 0; i < 3; i++) {
      const child = tracked(
        fork(builtScript('test/e2e/limiters-process.js'), [name, ...servers.map((one) => one.address)]),
      )
      onTestFinished(() => void child.kill('SIGKILL'))
      servers.push(((await once(child, 'message')) as [(typeof servers)[0]])[0])
    }
    const responses = await Promise.all(
      Array.from({ length: 30 }, (_, i) => fetch(`http://127.0.0.1:${servers[i % 3]?.port}`)),
    )
    await Promise.all(responses.map((response) => response.text()))
    const limited = responses.filter(({ status }) => status === 429)
    expect([responses.filter(({ ok }) => ok).length, limited.length]).toEqual([5, 25])
    for (const { headers } of limited) expect(Number(headers.get('retry-after'))).toBeCloseTo(40, -2)
  },
)

it("passes the tests of @fastify/rate-limit's own shared store", { timeout: 120_000 }, async () => {
  const tests = createRequire(import.meta.url).resolve('@fastify/rate-limit/test/redis-rate-limit.test.js')
  const preload = pathToFileURL(builtScript('test/e2e/limiters-preload.js')).href
  const run = promisify(execFile)(process.execPath, ['--import', preload, '--test-reporter=tap', tests])
  const { stdout } = await run.catch((error: { stdout: string }) => error)
  expect(stdout).toMatch(/^# pass 18\n# fail 0$/m)
})
