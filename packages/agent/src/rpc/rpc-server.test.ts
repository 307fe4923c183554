import { connect, type Socket } from 'node:net'
import { decodeMulti, encode } from '@msgpack/msgpack'
import { afterEach, describe, expect, it } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../agent.ts'

const running: Agent[] = []
const clients: { close(): void }[] = []

afterEach(async () => {
  for (const client of clients.splice(0)) client.close()
  await Promise.all(running.splice(0).map((agent) => agent.close()))
})

async function start(options: AgentOptions = {}): Promise<Agent> {
  const settings: AgentOptions = { name: 'a', bind: '127.0.0.1:0', http: false, rpc: '127.0.0.1:0' }
  const agent = await createAgent({ ...settings, ...options })
  running.push(agent)
  return agent
}

function portOf(agent: Agent): number {
  return Number(agent.rpcAddress?.split(':').at(-1))
}

/** Sends bytes, and returns the agent's responses once it closes the connection or `objects` have arrived. */
function exchange(agent: Agent, bytes: Uint8Array, objects = Number.POSITIVE_INFINITY): Promise<unknown[]> {
  const socket: Socket = connect(portOf(agent), '127.0.0.1')
  clients.push({ close: () => socket.destroy() })
  let received = Buffer.alloc(0)
  return new Promise((resolve) => {
    socket.on('error', () => {})
    socket.on('close', () => resolve([...decodeMulti(received)]))
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk])
      if ([...decodeMulti(received)].length >= objects) socket.destroy()
    })
    socket.write(bytes)
  })
}

function request(command: string, seq: number, body?: object): Uint8Array {
  const header = encode({ Command: command, Seq: seq })
  return body === undefined ? header : Buffer.concat([header, encode(body)])
}

const HANDSHAKE = request('handshake', 1, { Version: 1 })

describe('an RPC client', () => {
  it('must start with exactly one handshake of version 1', async () => {
    const agent = await start()
    expect(await exchange(agent, request('members', 1))).toEqual([{ Seq: 1, Error: 'Handshake required' }])
    const versions = [request('handshake', 1, { Version: 2 }), HANDSHAKE, HANDSHAKE]
    const errors = ['Unsupported IPC version', '', 'Handshake already performed']
    expect(await exchange(agent, Buffer.concat(versions), 3)).toEqual(errors.map((Error) => ({ Seq: 1, Error })))
  })

  it('is disconnected after an unknown command or invalid input', async () => {
    const agent = await start()
    const unknown = Buffer.concat([HANDSHAKE, request('reboot', 2)])
    expect((await exchange(agent, unknown))[1]).toEqual({ Seq: 2, Error: 'Unsupported command' })
    expect(await exchange(agent, Buffer.from('POST / HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n'))).toEqual([])
    await waitUntil('all clients are disconnected', () => agent.info().rpc?.clients === 0)
  })

  it('must authenticate before running commands if a key is set', async () => {
    const agent = await start({ rpcAuthKey: 'secret' })
    const attempts = [
      HANDSHAKE,
      request('event', 2, { Name: 'deploy', Payload: new Uint8Array(0), Coalesce: true }),
      request('auth', 3, { AuthKey: 'guess' }),
      request('members', 4),
      request('auth', 5, { AuthKey: 'secret' }),
      request('event', 6, { Name: 'deploy', Payload: new Uint8Array(0), Coalesce: true }),
    ]
    const responses = (await exchange(agent, Buffer.concat(attempts), 6)) as { Seq: number; Error: string }[]
    expect(responses.map(({ Error }) => Error)).toEqual([
      '',
      'Authentication required',
      'Invalid authentication token',
      'Authentication required',
      '',
      '',
    ])
  })
})

describe('the RPC server', () => {
  it('is disabled by default, and rejects non-loopback addresses and ports in use', async () => {
    expect((await start({ rpc: false })).info().rpc).toBeNull()
    await expect(start({ rpc: '0.0.0.0:0' })).rejects.toMatchObject({ code: 'ERR_INSECURE_BIND' })
    const agent = await start()
    await expect(start({ rpc: agent.rpcAddress as string })).rejects.toMatchObject({
      code: 'ERR_PORT_IN_USE',
      message: expect.stringContaining('--rpc') as string,
    })
  })
})
