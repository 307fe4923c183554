import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import type { InfoResponse, StatusResponse } from '../../index.ts'
import type { Member } from '../../../../hearsay/src/node/api.ts'
import { a, b, start, ask, NOWHERE } from '../../../../../test/support/two-agents.ts'

describe('hearsay status', () => {
  it.each(['CONSUL_HTTP_TOKEN', 'CONSUL_HTTP_TOKEN_FILE'])('takes a token from %s', async (variable) => {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-token-'))
    onTestFinished(() => {
      vi.unstubAllEnvs()
      rmSync(folder, { recursive: true })
    })
    const token = 'a-token-of-more-than-22-characters'
    const { httpAddress = '' } = await start(variable, { token, tokenDir: join(folder, 'hidden') })
    writeFileSync(join(folder, 'token'), token)
    expect((await runCli(['status', '--http', httpAddress])).code).toBe(6)
    vi.stubEnv(variable, variable.endsWith('FILE') ? join(folder, 'token') : token)
    expect((await runCli(['status', '--http', httpAddress])).code).toBe(0)
  })

  it('does not say "may write" while a store rejects writes', async () => {
    const stores = { open: {}, strict: { policy: 'read-only-minority' } } as const
    const { httpAddress = '' } = await start('minority', { partition: { expected: 3 }, stores })
    const { stdout } = await runCli(['status', '--http', httpAddress])
    expect(stdout).toContain('have joined; read-only stores: strict\n')
    expect(stdout).toMatch(/^store open\t0 keys, digest.*\nstore strict\t0 keys, read-only, digest/m)
    expect((await runCli(['store', 'set', 'k', 'v', '--store', 'strict', '--http', httpAddress])).code).toBe(6)
  })
})

describe('hearsay bootstrap', () => {
  it('makes an agent ready whose seeds are gone', async () => {
    const { node, httpAddress = '' } = await start('stranded', { join: '127.0.0.1:1' })
    const bootstrap = async (): Promise<string> => (await runCli(['bootstrap', '--http', httpAddress])).stdout
    expect([await bootstrap(), await bootstrap()]).toEqual([
      'started a cluster\n',
      'this node is already in a cluster; if that has no quorum, see "hearsay take-over"\n',
    ])
    await node.ready()
  })
})

describe('hearsay members', () => {
  it('prints one tab-separated row per member, with sorted tags and escaped names', async () => {
    expect(await ask('members')).toEqual({
      code: 0,
      stdout: `a\t${a.node.address}\talive\trole=web, zone=x\ntab\\u0009name\t${b.node.address}\talive\trole=db\n`,
      stderr: '',
    })
  })

  it('adds the incarnation and versions with --long', async () => {
    const [first = ''] = (await ask('members', '--long', '--tag', 'role=web')).stdout.split('\n')
    expect(first.split('\t').slice(4)).toEqual([String(a.node.incarnation), '1.5.2.2.5.5', '', ''])
  })

  it('shows regions and zones if a member has them', async () => {
    const { httpAddress = '' } = await start('located', { region: 'eu', zone: 'eu-1' })
    const { stdout } = await runCli(['members', '--http', httpAddress], { isTerminal: true })
    expect(stdout).toMatch(/^NAME +ADDRESS +STATUS +TAGS +REGION +ZONE\nlocated .* eu +eu-1\n$/)
    const json = await runCli(['members', '--json', '--http', httpAddress])
    expect(JSON.parse(json.stdout)).toMatchObject({ members: [{ region: 'eu', zone: 'eu-1' }] })
  })

  it('prints a table with a header on a terminal', async () => {
    const { stdout } = await runCli(['members', '--http', a.httpAddress ?? ''], { isTerminal: true })
    const [header = '', first = '', second = ''] = stdout.split('\n')
    expect(header).toMatch(/^NAME +ADDRESS +STATUS +TAGS$/)
    expect(first).toMatch(/^a +127\.0\.0\.1:\d+ +alive +role=web, zone=x$/)
    expect(second).toMatch(/^tab\\u0009name +/)
    expect(header.indexOf('STATUS')).toBe(first.indexOf('alive'))
  })

  it('filters by status and by all given tags', async () => {
    const names = async (...filter: string[]): Promise<string[]> => {
      const { stdout } = await ask('members', '--json', ...filter)
      return (JSON.parse(stdout) as { members: Member[] }).members.map(({ name }) => name)
    }
    expect(await names()).toEqual(['a', 'tab\tname'])
    expect(await names('--tag', 'role=web', '--tag', 'zone=x')).toEqual(['a'])
    expect(await names('--tag', 'role=web', '--tag', 'zone=y')).toEqual([])
    expect(await names('--tag', 'zone=')).toEqual([])
    expect(await names('--status', 'alive')).toHaveLength(2)
    expect(await names('--status', 'failed')).toEqual([])
  })

  it('rejects a tag without a value, an unknown status, and --watch without a terminal', async () => {
    expect(await ask('members', '--tag', 'role')).toEqual({
      code: 2,
      stdout: '',
      stderr: 'hearsay: --tag "role" is not KEY=VALUE\n',
    })
    expect((await ask('members', '--status', 'dead')).code).toBe(2)
    expect(await ask('members', '--watch')).toMatchObject({
      code: 2,
      stderr: 'hearsay: --watch requires a terminal; use --json in scripts\n',
    })
  })
})

describe('hearsay info', () => {
  it('prints key-value rows, or JSON', async () => {
    const { code, stdout } = await ask('info')
    const rows = new Map(stdout.split('\n').map((line) => line.split('\t') as [string, string]))
    expect(code).toBe(0)
    const expected = { name: 'a', address: a.node.address, http: a.httpAddress, encrypted: 'no', label: 'none' }
    expect(Object.fromEntries(rows)).toMatchObject({ ...expected, dropped: 'none' })
    const info = JSON.parse((await ask('info', '--json')).stdout) as InfoResponse
    expect(info).toMatchObject({ schema: 1, name: 'a', tags: { role: 'web', zone: 'x' }, stats: { liveMembers: 2 } })
  })
})

describe('hearsay log-level and config reload', () => {
  it('change the log level, and report that an embedded agent has no configuration to reload', async () => {
    const at = (): void => {}
    const logger = { level: 'info', debug: at, info: at, warn: at, error: at }
    const http = (await start('c', { logger })).httpAddress ?? ''
    expect(await runCli(['log-level', '--http', http])).toMatchObject({ code: 0, stdout: 'info\n' })
    expect(await runCli(['log-level', 'debug', '--http', http])).toMatchObject({ code: 0, stdout: 'debug\n' })
    expect(logger.level).toBe('debug')
    expect((await ask('log-level', 'loud')).code).toBe(2)
    expect(await ask('log-level')).toMatchObject({ code: 1, stderr: expect.stringContaining('no log') as string })
    expect(await ask('config', 'reload')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('no configuration to reload') as string,
    })
  })
})

describe('hearsay status', () => {
  it('summarizes members, partition, stores and warnings', async () => {
    const other = await start('of another cluster', { label: 'blue' })
    await other.node.join(a.node.address)
    await waitUntil('a warns', () => a.status().warnings.length > 0)
    await a.store('inventory')
    await b.store('inventory')
    await waitUntil('the replicas were compared', () => a.status().stores[0]?.comparison !== null)
    const { code, stdout, stderr } = await ask('status')
    expect([code, stderr]).toEqual([0, ''])
    expect(stdout).toMatch(/^node\ta on 127\.0\.0\.1:\d+, up (?:\d+ min )?\d+ s\nhealth\t\d/)
    expect(stdout).toContain('\nmembers\t2 alive\npartition\tforming: too few members have joined; may write\n')
    expect(stdout).toMatch(/^store inventory\t0 keys, digest [0-9a-f]{12}, peers: 1, in sync with tab/m)
    expect(stdout).toMatch(/^warning\t\d\d:\d\d:\d\d\.\d{3} ERR_FOREIGN_LABEL: /m)
    const status = JSON.parse((await ask('status', '--json')).stdout) as StatusResponse
    const stores = [{ name: 'inventory', size: 0, peers: ['tab\tname'], divergent: [] }]
    expect(status).toMatchObject({ schema: 1, name: 'a', members: { alive: ['a', 'tab\tname'] }, stores })
  })
})

describe('hearsay join', () => {
  it('exits according to whether all, some or none of the joins succeeded', async () => {
    expect(await ask('join', b.node.address)).toEqual({ code: 0, stdout: `${b.node.address}\tjoined\n`, stderr: '' })
    const some = await ask('join', b.node.address, NOWHERE)
    expect([some.code, some.stdout]).toEqual([
      4,
      expect.stringMatching(/\tjoined\n127\.0\.0\.1:1\t.*ECONNREFUSED.*\n$/),
    ])
    const none = await ask('join', NOWHERE, '--json')
    expect(none.code).toBe(1)
    expect(JSON.parse(none.stdout)).toMatchObject({ schema: 1, joined: [], failed: [{ address: NOWHERE }] })
  })

  it('distinguishes an invalid address from an unreachable one', async () => {
    expect(await ask('join', 'a b')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('invalid address "a b"'),
    })
    expect((await ask('join')).code).toBe(2)
  })
})

describe('hearsay tags', () => {
  it('shows the agent’s tags, and changes only the named ones', async () => {
    const rows = 'role\tweb\nzone\tx\n'
    expect(await ask('tags')).toEqual({ code: 0, stdout: rows, stderr: '' })
    expect((await ask('tags', '--set', 'canary=a=b', '--delete', 'zone')).stdout).toBe('canary\ta=b\nrole\tweb\n')
    expect((await ask('tags', '--set', 'zone=x', '--delete', 'canary', '--json')).stdout).toBe(
      '{"schema":1,"tags":{"role":"web","zone":"x"}}\n',
    )
    expect(await ask('tags', '--set', 'zone')).toMatchObject({
      code: 2,
      stderr: 'hearsay: --set "zone" is not KEY=VALUE\n',
    })
  })
})

describe('hearsay remove', () => {
  it('prints nothing on success, and exits with a specific code on failure', async () => {
    expect(await ask('remove', 'unknown')).toEqual({
      code: 3,
      stdout: '',
      stderr: 'hearsay: unknown member "unknown"\n',
    })
    expect(await ask('remove', 'tab\tname')).toMatchObject({
      code: 6,
      stderr: expect.stringMatching(/is alive: make it leave/),
    })
    const gone = await start('gone', { join: a.node.address })
    await waitUntil('a sees the change', () => a.node.member('gone')?.status === 'alive')
    await gone.leave()
    // A member that has not seen the leave would give the removal an earlier Lamport time.
    await waitUntil('all members record the leave and its time', () => {
      const [here, there] = [a, b].map(({ node }) => node.member('gone'))
      return here?.status === 'left' && there?.status === 'left' && here.statusLtime === there.statusLtime
    })
    expect(await ask('remove', 'gone', '--prune')).toEqual({ code: 0, stdout: '', stderr: '' })
    await waitUntil('all members prune it', () => b.node.member('gone') === undefined)
  })

  it('fails to prune a name that no member knows, unless it is forced', async () => {
    expect(await ask('remove', 'typo', '--prune')).toEqual({
      code: 3,
      stdout: '',
      stderr: expect.stringMatching(/^hearsay: unknown member "typo"/),
    })
    expect((await ask('remove', 'typo', '--prune', '--json')).code).toBe(3)
    expect((await runCli(['remove', 'typo', '--prune', '--join', a.node.address])).code).toBe(3)
    expect(await ask('remove', 'typo', '--prune', '--force')).toEqual({ code: 0, stdout: '', stderr: '' })
  })

  it('prunes a member that only other members list', async () => {
    const keeper = await start('keeper', { swim: {} })
    const earlier = await start('earlier', { join: keeper.node.address, swim: {} })
    await waitUntil('it has joined', () => keeper.node.member('earlier')?.status === 'alive')
    await earlier.close()
    await waitUntil('it has failed', () => keeper.node.member('earlier')?.status === 'failed')
    const { node, httpAddress = '' } = await start('later', { join: keeper.node.address })
    await node.ready()
    expect(node.member('earlier')).toBeUndefined()
    expect(await runCli(['remove', 'earlier', '--prune', '--http', httpAddress])).toEqual({
      code: 0,
      stdout: '',
      stderr: '',
    })
  })
})

describe('hearsay take-over', () => {
  it('starts a cluster with fewer agents than expected', async () => {
    const { node } = await start('alone', { partition: { expected: 3 } })
    await node.ready()
    const command = ['take-over', '--join', node.address]
    expect(await runCli(command)).toMatchObject({ stdout: expect.stringContaining('it knows no voters') })
    expect(node.partition?.view.quorumStatus).toBe('forming')
    expect((await runCli([...command, '--force'])).code).toBe(0)
    await waitUntil('it has a majority', () => node.partition?.view.quorumStatus === 'majority')
  })
})

describe('hearsay leave', () => {
  it.each([
    ['memory', Uint8Array.of(1), 4],
    ['disk', import.meta.filename, 0],
  ])('prints a payload that remains only in %s, and fails if it is lost', async (name, source, code) => {
    const agent = await start(name)
    const { id } = await agent.node.share(source)
    const end = await runCli(['leave', '--json', '--http', agent.httpAddress ?? ''])
    expect(end).toMatchObject({ code, stderr: expect.stringContaining(`unconfirmed: payload ${id}`) })
    expect(JSON.parse(end.stdout)).toMatchObject({ unconfirmed: [{ kind: 'payload', name: id, reason: 'no-peer' }] })
  })

  it('hands over a store that no other agent has open, of which the doctor warns', async () => {
    const holder = await start('holder')
    const other = await start('other')
    await other.node.join(holder.node.address)
    const on = ({ httpAddress = '' }, ...args: string[]) => runCli([...args, '--http', httpAddress])
    await on(holder, 'store', 'set', 'k', 'v', '--store', 'notes')
    expect.soft((await on(holder, 'doctor')).stdout).toMatch(/warning\tstores\tonly this node has notes/)
    expect(await on(holder, 'leave')).toMatchObject({ code: 0 })
    expect((await on(other, 'store', 'get', 'k', '--store', 'notes')).stdout).toMatch(/^v/)
  })

  it('makes the agent leave and stop, and prints data only with --json', async () => {
    for (const [name, flags, stdout] of [
      ['l1', [], ''],
      ['l2', ['--json'], '{"schema":1,"left":true,"unconfirmed":[]}\n'],
    ] as const) {
      const agent = await start(name)
      await agent.node.join(a.node.address)
      const end = await runCli(['leave', ...flags, '--http', agent.httpAddress ?? ''])
      expect([end.code, end.stdout]).toEqual([0, stdout])
      await agent.closed
      await waitUntil('a marks it as left', () => a.node.member(name)?.status === 'left')
    }
  })
})

describe('every client command', () => {
  it('reports the address when no agent is listening', async () => {
    for (const args of [
      ['members'],
      ['info'],
      ['status'],
      ['store', 'get', 'x'],
      ['store', 'repair'],
      ['join', 'x'],
      ['event', 'x'],
      ['monitor'],
      ['publish', 't'],
      ['subscribe', 't'],
      ['trace', 'x'],
      ['query', 'x'],
      ['ping'],
      ['why', 'x'],
      ['doctor'],
      ['diff-views'],
      ['reach'],
      ['top', '--json'],
      ['debug', '-o', 'x.tgz'],
      ['leave'],
    ]) {
      const { code, stdout, stderr } = await runCli([...args, '--http', NOWHERE])
      expect([code, stdout]).toEqual([5, ''])
      expect(stderr).toMatch(/^hearsay: cannot reach an agent on 127\.0\.0\.1:1: start one with "hearsay agent"/)
    }
  })
})
