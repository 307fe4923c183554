import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import { a, ask, b } from '../../../../../test/support/two-agents.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-services-'))

beforeAll(async () => {
  const failing = { id: 'ping', status: 'critical', output: 'no\nroute \u001b[2J' } as const
  a.node.catalog.register({ name: 'web', port: 80, tags: ['v1'], address: '::1' })
  a.node.catalog.register({ name: 'db', port: 5432, checks: [{ id: 'disk', status: 'warning' }] })
  b.node.catalog.register({ name: 'web', id: 'web-2', port: 81, tags: ['v2'], checks: [failing] })
  await waitUntil(
    'a has both instances',
    async () => (await a.node.catalog.discover('web', { passing: false })).length === 2,
  )
})

afterAll(() => rmSync(folder, { recursive: true }))

async function json(...args: string[]): Promise<unknown> {
  return JSON.parse((await ask(...args, '--json')).stdout)
}

describe('hearsay services', () => {
  it('counts the instances of each service by health', async () => {
    expect(await ask('services')).toEqual({
      code: 0,
      stdout: 'db\t1\t0\t1\t0\t\nweb\t2\t1\t0\t1\tv1, v2\n',
      stderr: '',
    })
    const web = { name: 'web', instances: 2, passing: 1, warning: 0, critical: 1, tags: ['v1', 'v2'] }
    expect(await json('services')).toMatchObject({ schema: 1, services: [{ name: 'db' }, web] })
    const { stdout } = await runCli(['services', '--http', a.httpAddress ?? ''], { isTerminal: true })
    expect(stdout).toMatch(/^NAME +INSTANCES +PASSING +WARNING +CRITICAL +TAGS *\ndb +1 +0 +1 +0/)
  })

  it.each(['services', 'service web', 'checks', 'watch nodes'])(
    'reports an unknown datacenter in "%s"',
    async (line) => {
      const result = await ask(...line.split(' '), '--dc', 'nowhere')
      expect(result).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining('No path to datacenter') })
    },
  )
})

describe('hearsay service', () => {
  it('lists instances, with the reason for a bad status', async () => {
    expect((await ask('service', 'web')).stdout.split('\n')).toEqual([
      'a\tweb\t[::1]:80\tpassing\tv1\t',
      'tab\\u0009name\tweb-2\t127.0.0.1:81\tcritical\tv2\tno route \\u001b[2J',
      '',
    ])
    expect(await json('service', 'web', '--passing')).toMatchObject({ instances: [{ id: 'web' }] })
    expect(await json('service', 'show', 'web', '--tag', 'v2')).toMatchObject({ instances: [{ id: 'web-2' }] })
  })

  it('registers, replaces, maintains and deregisters an instance', async () => {
    const flags = '--id q/1 --port 7 --tag x --meta k=v --check-ttl 1m --check-tcp 127.0.0.1:1'.split(' ')
    expect(await ask('service', 'register', 'queue', ...flags)).toMatchObject({ code: 0, stdout: 'registered q/1\n' })
    const instance = { id: 'q/1', port: 7, tags: ['x'], meta: { k: 'v' }, status: 'critical', checks: { length: 3 } }
    expect(await json('service', 'queue')).toMatchObject({ instances: [instance] })
    writeFileSync(join(folder, 'queue.json'), '{"Name": "queue", "ID": "q/1", "Port": 8}')
    await ask('service', 'register', '--file', join(folder, 'queue.json'))
    for (const target of ['q/1', '--all']) {
      expect((await ask('service', 'queue')).stdout).toContain(':8\tpassing')
      await ask('service', 'maint', target, '--reason', 'new disks')
      expect((await ask('service', 'queue')).stdout).toContain('critical\t\tnew disks')
      await ask('service', 'maint', target, '--disable')
    }
    expect(await json('service', 'deregister', 'q/1')).toEqual({ schema: 1, ok: true })
    expect((await ask('service', 'queue')).code).toBe(3)
  })

  it.each([
    ['web --tag v3', 3, 'has no such instances'],
    ['deregister nothing', 3, 'nothing'],
    ['maint nothing', 3, 'nothing'],
    ['maint', 2, 'either ID or --all'],
    ['register', 2, 'either NAME or --file'],
    ['register --file nothing.json', 2, 'cannot be read'],
    ['register --file x.json --port 1', 2, 'cannot be used with'],
    ['register x --check-interval 1s', 2, 'needs --check-http'],
    ['register x --check-http ftp://x', 2, 'must be an http://'],
  ])('rejects "%s"', async (line, code, message) => {
    expect(await ask('service', ...line.split(' '))).toEqual({
      code,
      stdout: '',
      stderr: expect.stringContaining(message),
    })
  })
})

describe('hearsay checks', () => {
  it('lists checks by status, service and node', async () => {
    const ids = async (...args: string[]): Promise<string[]> =>
      ((await json('checks', ...args)) as { checks: { id: string }[] }).checks.map(({ id }) => id).sort()
    expect(await ids()).toEqual(['disk', 'ping', 'serfHealth', 'serfHealth'])
    expect(await ids('--node', 'a')).toEqual(['disk', 'serfHealth'])
    expect(await ids('--service', 'web')).toEqual(['ping'])
    expect((await ask('checks', '--status', 'warning')).stdout).toBe('a\tdb\tdisk\twarning\t\n')
  })

  it('includes the failing checks of a service’s nodes, which make its instances critical', async () => {
    b.node.catalog.updateNode({ checks: [{ id: 'host-down', status: 'critical' }] })
    onTestFinished(() => b.node.catalog.updateNode({ checks: [] }))
    await waitUntil('a has the check', async () => (await ask('checks')).stdout.includes('host-down'))
    expect((await ask('checks', '--service', 'web')).stdout).toContain('host-down')
    expect((await ask('checks', '--service', 'db')).stdout).not.toContain('host-down')
  })
})
