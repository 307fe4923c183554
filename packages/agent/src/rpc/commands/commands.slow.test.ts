import { afterEach, describe, expect, it } from 'vitest'
import { SerfIpc, type SerfIpcRecord } from '../../../../../test/support/serf-ipc.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../../agent.ts'

const running: Agent[] = []
const clients: SerfIpc[] = []

afterEach(async () => {
  for (const client of clients.splice(0)) client.close()
  await Promise.all(running.splice(0).map((agent) => agent.close()))
})

/** An agent and an RPC client connected to it. */
interface AgentWithClient {
  readonly agent: Agent
  readonly ipc: SerfIpc
}

async function start(name: string, options: AgentOptions = {}): Promise<AgentWithClient> {
  const serf = { leavePropagateMs: 20 }
  const addresses = { bind: '127.0.0.1:0', http: false, rpc: '127.0.0.1:0' } as const
  const agent = await createAgent({ name, ...addresses, serf, tags: { role: name }, ...options })
  running.push(agent)
  const ipc = await SerfIpc.open(Number(agent.rpcAddress?.split(':').at(-1)))
  clients.push(ipc)
  return { agent, ipc }
}

/** Starts two agents, and joins the second to the first over RPC. */
async function pair(options: AgentOptions = {}): Promise<{ readonly a: AgentWithClient; readonly b: AgentWithClient }> {
  const a = await start('a', options)
  const b = await start('b', options)
  const joined = await b.ipc.call('join', { Existing: [a.agent.node.address], Replay: false }, true)
  expect(joined).toEqual({ Num: 1 })
  await waitUntil('both agents see each other', () => a.agent.node.members().length === 2)
  return { a, b }
}

describe('Serf RPC commands', () => {
  it('list members, with or without a filter', async () => {
    const { a } = await pair()
    const [first, second] = await a.ipc.members()
    expect(first).toMatchObject({
      Name: 'a',
      Addr: Buffer.of(127, 0, 0, 1),
      Port: Number(a.agent.node.address.split(':')[1]),
      Status: 'alive',
      Tags: { role: 'a' },
      DelegateCur: 5,
    })
    const filtered = await a.ipc.call('members-filtered', { Tags: { role: 'b' }, Status: 'alive', Name: '' }, true)
    expect(filtered).toEqual({ Members: [second] })
    await expect(a.ipc.call('members-filtered', { Tags: {}, Status: '', Name: '(' }, true)).rejects.toThrow()
  })

  it('report failed joins, and count successful ones', async () => {
    const a = await start('a')
    const b = await start('b')
    const join = (...Existing: string[]): Promise<unknown> => a.ipc.call('join', { Existing, Replay: true }, true)
    await expect(join('127.0.0.1:1', 'no address')).rejects.toThrow(/^2 errors occurred:\n\t\* Failed to join /)
    expect(await join('127.0.0.1:1', b.agent.node.address)).toEqual({ Num: 1 })
  })

  it('change individual tags', async () => {
    const { agent, ipc } = await start('a')
    await ipc.call('tags', { Tags: { zone: '1', role: 'db' }, DeleteTags: ['role', 'nothing'] }, false)
    expect(agent.node.tags).toEqual({ role: 'db', zone: '1' })
    await ipc.call('tags', { Tags: null, DeleteTags: ['role'] }, false)
    expect(agent.node.tags).toEqual({ zone: '1' })
    await expect(ipc.call('tags', { Tags: { a: 'x'.repeat(600) }, DeleteTags: null }, false)).rejects.toThrow(/512/)
  })

  it('stream events, and accept responses to queries', async () => {
    const { a, b } = await pair()
    const records: SerfIpcRecord[] = []
    await a.ipc.stream('member-update,user:deploy,query', (record) => {
      records.push(record)
      const { ID } = record as { ID?: number }
      if (ID !== undefined) void a.ipc.call('respond', { ID, Payload: Buffer.from('fine') }, false)
    })
    await b.ipc.event('other', Uint8Array.of(1))
    await b.ipc.event('deploy', Uint8Array.of(2))
    b.agent.node.setTags({ role: 'c' })
    await waitUntil('both events are received', () => records.length === 2)
    expect(records).toContainEqual({
      Event: 'user',
      LTime: 2,
      Name: 'deploy',
      Payload: Buffer.of(2),
      Coalesce: false,
    })
    expect(records).toContainEqual({ Event: 'member-update', Members: [(await a.ipc.members())[1]] })
    const { acks, responses } = await b.ipc.query('how', Uint8Array.of(3), 2000)
    expect([acks, [...responses]]).toEqual([['a', 'b'], [['a', 'fine']]])
    await expect(a.ipc.call('respond', { ID: 99, Payload: null }, false)).rejects.toThrow('No pending queries')
    await expect(a.ipc.call('stream', { Type: 'join' }, false)).rejects.toThrow('Invalid event filter')
  })

  it('stream the log, including recent lines, with one monitor per client', async () => {
    const { agent, ipc } = await start('a')
    const lines: string[] = []
    agent.node.setTags({ role: 'b' })
    const listen = (record: SerfIpcRecord): void => void lines.push((record as { Log?: string }).Log ?? '')
    await ipc.monitor('debug', listen)
    await expect(ipc.monitor('debug', listen)).rejects.toThrow('Monitor already exists')
    await expect(ipc.monitor('loud', listen)).rejects.toThrow('Unknown log level: LOUD')
    agent.node.sendEvent('deploy')
    await waitUntil('the event is logged', () => lines.some((line) => line.includes('event=deploy')))
    expect(lines.at(-1)).toMatch(/^\d{4}(\/\d\d){2} \d\d(:\d\d){2} \[DEBUG\] user event event=deploy ltime=1$/)
  })

  it('return statistics as strings', async () => {
    const { a } = await pair()
    expect(await a.ipc.call('stats', undefined, true)).toMatchObject({
      agent: { name: 'a' },
      runtime: { os: 'linux' },
      serf: { members: '2', failed: '0', left: '0', event_time: '1', encrypted: 'false' },
      tags: { role: 'a' },
    })
  })

  it('leave, respond before stopping, and force-leave a departed member', async () => {
    const { a, b } = await pair()
    expect(await b.ipc.call('leave', undefined, false)).toBeUndefined()
    await b.agent.closed
    await waitUntil('the other agent sees the change', () => a.agent.node.member('b')?.status === 'left')
    await a.ipc.call('force-leave', { Node: 'b', Prune: true }, false)
    expect(a.agent.node.members()).toHaveLength(1)
    await a.ipc.call('force-leave', { Node: 'unknown', Prune: false }, false)
  })

  it('change the keys of the whole cluster', async () => {
    const [first, second] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString('base64')) as [string, string]
    const { a } = await pair({ key: first })
    const all = { Messages: {}, NumNodes: 2, NumErr: 0, NumResp: 2 }
    expect(await a.ipc.call('install-key', { Key: second }, true)).toEqual({ ...all, Keys: null })
    expect(await a.ipc.call('list-keys', undefined, true)).toEqual({ ...all, Keys: { [first]: 2, [second]: 2 } })
    await a.ipc.call('use-key', { Key: second }, true)
    await a.ipc.call('remove-key', { Key: first }, true)
    expect(await a.ipc.call('list-keys', undefined, true)).toEqual({ ...all, Keys: { [second]: 2 } })
    await expect(a.ipc.call('remove-key', { Key: second }, true)).rejects.toThrow(/switch to another key first/)
  })

  it('report a failure for each member of an unencrypted cluster', async () => {
    const { ipc } = await start('a')
    const Key = Buffer.alloc(32).toString('base64')
    await expect(ipc.call('list-keys', undefined, true)).rejects.toThrow('1/1 nodes reported failure')
    await expect(ipc.call('install-key', { Key }, true)).rejects.toThrow('1/1 nodes reported failure')
  })
})
