import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { afterEach, describe, expect, it } from 'vitest'
import { freePorts } from '../support/free-ports.ts'
import { builtScript } from '../support/project.ts'
import { tracked } from '../support/tracked-child.ts'
import { waitUntil } from '../support/wait-until.ts'

const SIZE = 3
const KEYS = 24

describe.each([
  ['without a key', undefined],
  ['with a key', randomBytes(32).toString('base64')],
])('examples/forward-http %s', (_name, clusterKey) => {
  const children: ChildProcess[] = []
  afterEach(() => {
    for (const child of children) child.kill('SIGKILL')
  })

  it('loses no request in a rolling restart, and answers every request after a kill', async () => {
    const ports = await freePorts(2 * SIZE)
    const addresses = ports.slice(SIZE).map((port) => `127.0.0.1:${port}`)
    const start = async (i: number, seeds: readonly string[]): Promise<void> => {
      const options = ['--name', `n${i}`, '--http', String(ports[i]), '--bind', addresses[i] as string]
      const args = [
        builtScript('examples/forward-http/counter-server.js'),
        ...options,
        ...seeds.map((seed) => `--join=${seed}`),
      ]
      const child = tracked(
        spawn(process.execPath, args, {
          env: { ...process.env, HEARSAY_KEY: clusterKey },
          stdio: ['ignore', 'pipe', 'ignore'],
        }),
      )
      children[i] = child
      await once(child.stdout, 'data')
    }
    for (let i = 0; i < SIZE; i++) await start(i, addresses.slice(0, i))

    // Like a load balancer, the clients avoid the server that restarts. The other servers still forward to it.
    let entry = 0
    const stop = new AbortController()
    const counts = Array.from({ length: KEYS }, () => 0)
    const entries = [...counts]
    const owners = new Set<string | undefined>()
    const problems: string[] = []
    const clients = counts.map(async (_, key) => {
      for (; !stop.signal.aborted; counts[key] = (counts[key] as number) + 1) {
        entries[key] = entry
        const response = await fetch(`http://127.0.0.1:${ports[entry]}/${key}`, { method: 'POST', body: 'one' })
        const { count, owner, code } = (await response.json()) as { count?: number; owner?: string; code?: string }
        owners.add(owner)
        if (count !== (counts[key] as number) + 1) problems.push(code ?? 'wrong count')
      }
    })
    const allProgress = async (): Promise<void> => {
      const before = [...counts]
      await waitUntil('all keys are served', () => counts.every((count, key) => count > (before[key] as number) + 3))
      expect(entries).toEqual(entries.map(() => entry))
    }
    for (let i = 0; i < SIZE; i++) {
      entry = (i + 1) % SIZE
      await allProgress()
      const child = children[i] as ChildProcess
      child.kill('SIGTERM')
      expect(await once(child, 'exit')).toEqual([0, null])
      await start(i, [addresses[entry] as string])
    }
    await allProgress()
    expect([[...new Set(problems)], owners.size]).toEqual([[], SIZE])

    children[1]?.kill('SIGKILL')
    await allProgress()
    stop.abort()
    await Promise.all(clients)
    expect(problems.filter((problem) => problem !== 'wrong count' && problem !== 'ERR_MEMBER_LOST')).toEqual([])
    expect(problems).toContain('wrong count')
  })
})
