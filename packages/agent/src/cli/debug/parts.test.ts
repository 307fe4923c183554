import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Agent, createAgent } from '../../index.ts'
import { AgentClient } from '../agent-client.ts'
import { bundleParts } from './parts.ts'

const KEY = Buffer.alloc(32, 'secret').toString('base64')
let agent: Agent

beforeAll(async () => {
  agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: '127.0.0.1:0', key: KEY })
})

afterAll(() => agent.close())

it('the debug archive includes the agent’s state and member list, but no keys', async () => {
  const parts = await bundleParts(new AgentClient(agent.httpAddress ?? ''))
  const read = new Map<string, string>()
  for (const part of parts) read.set(part.file, JSON.stringify(await part.read()))
  expect(JSON.parse(read.get('members.json') ?? '')).toMatchObject({ members: [{ name: 'a', status: 'alive' }] })
  expect([...read.keys()]).toEqual(expect.arrayContaining(['info.json', 'doctor.json', 'settings-and-process.json']))
  expect([...read.values()].join()).not.toContain(KEY)
})
