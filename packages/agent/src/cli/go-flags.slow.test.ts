import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { KvAgent } from '../../../../test/support/kv-agents.ts'
import { runCli } from '../../../../test/support/run-cli.ts'
import type { ProgramResult } from '../../../../test/support/run-program.ts'
import { AgentClient } from './agent-client.ts'

let folder = ''
let client: AgentClient

beforeEach(async () => {
  const { agent } = await KvAgent.start('a', { strongStore: { embedded: 'a' } })
  client = new AgentClient(agent.httpAddress ?? '')
  folder = mkdtempSync(join(tmpdir(), 'hearsay-go-flags-'))
  vi.stubEnv('HEARSAY_HTTP_ADDR', agent.httpAddress)
  vi.stubEnv('SHELL', '/bin/sh')
})

afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(folder, { recursive: true })
})

const run = (line: string, ...rest: string[]): Promise<ProgramResult> => runCli([...line.split(' '), ...rest])
const get = async (path: string): Promise<Record<string, object>> => (await client.consul(`/v1/agent/${path}`)).json()

async function output(line: string, ...rest: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(line, ...rest)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}

describe('hearsay service register', () => {
  // regression: ordinary-service-files-are-refused-or-misread
  it('takes the files that the configuration directory takes', async () => {
    const web = write('web.json', '{ "service": { "name": "web", "tags": ["v2"], "enable_tag_override": true } }')
    expect(await output('service register --file', web)).toBe('registered web\n')
    const check = 'check { id = "disk" name = "d" service_id = "db" ttl = "1m30s" }'
    const db = write('db.hcl', `${check}\nservice { name = "db" check { ttl = "5s" } }`)
    const queue = write('queue.yaml', '- { name: q, id: q1 }\n- { name: q, id: q2 }')
    await output('services register', db, queue)
    expect(await get('services')).toMatchObject({
      web: { Tags: ['v2'], EnableTagOverride: true },
      db: {},
      q1: {},
      q2: {},
    })
    expect(await get('checks')).toMatchObject({ disk: { ServiceID: 'db' }, 'service:db': { Type: 'ttl' } })
    await output('services deregister', `${folder}/`)
    expect([await get('services'), await get('checks')]).toEqual([{}, {}])
  })

  it('registers nothing if any file is invalid', async () => {
    const files = [write('a.json', '{"Name": "a"}'), write('b.yaml', 'service: { name: b, prot: 1 }')]
    expect(await run('service register', ...files)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('b.yaml:1'),
    })
    expect(await get('services')).toEqual({})
  })

  it('takes a request’s body, and names its unknown keys', async () => {
    const input = [Buffer.from(JSON.stringify({ Name: 'a', Prot: 1, Check: { TCP: client.address, Interval: 5e9 } }))]
    const result = await runCli(['service', 'register', '-'], { input })
    expect(result).toMatchObject({ code: 0, stderr: expect.stringContaining('did you mean "port"') })
    expect(await get('checks')).toMatchObject({ 'service:a': { Interval: '5s' } })
  })

  it('takes Consul’s flags', async () => {
    vi.stubEnv('HEARSAY_HTTP_ADDR', '')
    const address = `-http-addr=http://${client.address}`
    await output(
      `services register ${address} -name=web -id w -port=80 -tag=a -tag b -meta=k=v -tagged-address wan=[::1]:81`,
    )
    const addresses = { wan: { Address: '::1', Port: 81 } }
    const w = { Service: 'web', Port: 80, Tags: ['a', 'b'], Meta: { k: 'v' }, TaggedAddresses: addresses }
    expect(await get('services')).toMatchObject({ w })
    await output(`services deregister ${address} -id=w`)
    expect(await get('services')).toEqual({})
  })

  it('has an HTTP route that takes the form of a file too', async () => {
    await client.consul('/v1/agent/service/register', { method: 'PUT', body: { service: { name: 'a', port: 1 } } })
    expect(await get('services')).toMatchObject({ a: { Port: 1 } })
  })
})

describe('Consul’s arguments', () => {
  it('read and write keys', async () => {
    await output('kv put -flags=7 -base64 a/b eA==')
    await output('kv put -cas a/c/d -flags')
    expect(await output('kv get -recurse -stale -datacenter=dc1 -namespace=default a')).toBe('a/b:x\na/c/d:-flags\n')
    expect(await output('kv get -recurse=false -base64 a/b')).toBe('eA==\n')
    expect(await output('kv get -keys a/')).toBe('a/b\na/c/\n')
    const details = await output('kv get -detailed a/b')
    expect(details).toMatch(/^CreateIndex {6}\d+\nFlags {12}7\n.*\nSession {10}-\nValue {12}x\n$/s)
    for (const line of ['put -cas a/b y', 'put -cas -modify-index=1 a/b y', 'delete -modify-index=1 -cas a/b'])
      expect((await run(`kv ${line}`)).code, line).toBe(6)
    await output(`kv delete -cas -modify-index=${/ModifyIndex +(\d+)/.exec(details)?.[1]} a/b`)
    expect(await output('kv get -keys -separator=')).toBe('a/c/d\n')
    await output('kv delete -recurse a/')
    expect(await output('kv get -recurse')).toBe('')
  })

  it('acquire and release a key', async () => {
    const create = async (): Promise<string> =>
      (await client.consul('/v1/session/create', { method: 'PUT' })).json<{ ID: string }>().ID
    const [first, second] = [await create(), await create()]
    await output(`kv put -acquire -session=${first} k`)
    expect((await run(`kv put -acquire -session=${second} k`)).code).toBe(6)
    await output(`kv put -release -session=${first} k`)
    await output(`kv put -acquire -session=${second} k`)
  })

  it('run a command under a lock', async () => {
    const file = join(folder, 'out')
    await output('lock -n=1 -try=0 -child-exit-code -monitor-retry 3 k', `echo a > ${file} && echo b >> ${file}`)
    await output('lock -name=x k sh -c', `echo "$0" >> ${file}`, '--timeout')
    await output(`lock k --timeout 10s -- sh -c`, `echo "$0" >> ${file}`, '$HOME')
    expect(readFileSync(file, 'utf8')).toBe('a\nb\n--timeout\n$HOME\n')
    for (const line of ['lock -shell=false k', 'lock k --']) expect((await run(line, 'exit 0')).code).toBe(2)
  })

  it('print the current result of a watch, or run a command for it', async () => {
    await output('service register web --tag v1 --check-ttl 1m')
    await output('kv put k v')
    const results = {
      'service -service web -tag=v1': [{ Service: { ID: 'web' } }],
      'service -service=web -passingonly true': [],
      'checks -service=web': [{ CheckID: 'service:web' }],
      'checks -state=passing': [{ CheckID: 'serfHealth' }],
      'keyprefix -prefix=/': [{ Key: 'k' }],
      'event -name=deploy': [],
    }
    for (const [line, result] of Object.entries(results))
      expect(JSON.parse(await output(`watch -type=${line}`)), line).toMatchObject(result)
    await output(`watch -key k -type key -count=1 cat -u > ${join(folder, 'out')}`)
    expect(JSON.parse(readFileSync(join(folder, 'out'), 'utf8'))).toMatchObject({ Key: 'k' })
  })

  it.each([
    ['kv put k', 'the value is missing'],
    ['kv put -base64 k !', 'not valid base64'],
    ['kv put -acquire k v', '--session goes together'],
    ['kv delete -cas k', 'needs the ModifyIndex'],
    ['kv delete -recurse=maybe k', 'unknown option'],
    ['kv get -namespace=team k', 'namespaces'],
    ['kv get -datacenter=nowhere k', 'No path to datacenter'],
    ['kv get -token-file=/nothing k', 'cannot be read'],
    ['lock -n=2 k true', 'no semaphores'],
    ['watch -type=key', 'needs -key'],
    ['watch -type=nodes -tag=a', 'does not take -tag'],
    ['service register -kind=mesh-gateway -name=a', 'does not support "Kind"'],
    ['service register -port=1 web.json', 'either files or flags'],
  ])('are refused with the cause: %s', async (line, message) => {
    const { code, stderr } = await run(line)
    expect([code > 0, stderr]).toEqual([true, expect.stringContaining(message)])
  })
})

it('takes Serf’s arguments for events and removals', async () => {
  expect(await output('event -coalesce=false deploy v1')).toContain('deploy')
  expect((await run('remove -prune -force nobody')).stderr).not.toContain('unknown option')
})
