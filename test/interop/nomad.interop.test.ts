import { randomUUID } from 'node:crypto'
import { describe, it } from 'vitest'
import { freePorts } from '../support/free-ports.ts'
import { requirePeer } from '../support/skips.ts'
import { HashicorpServer, type ListedMember, MODES, type Pool } from './hashicorp-server.ts'

/** The pool admits only servers. Those of another region are not added to Raft. */
const tags = (): Record<string, string> => ({
  role: 'nomad',
  region: 'other',
  dc: 'dc1',
  id: randomUUID(),
  port: '1',
  vsn: '1',
  build: '1.11.3',
})

async function startNomad(program: string, key: string | undefined): Promise<{ server: HashicorpServer; pool: Pool }> {
  const [http = 0, rpc = 0, serf = 0] = await freePorts(3)
  const config = {
    name: 'nomad',
    bind_addr: '127.0.0.1',
    ports: { http, rpc, serf },
    advertise: { http: '127.0.0.1', rpc: '127.0.0.1', serf: '127.0.0.1' },
    server: { enabled: true, bootstrap_expect: 1, encrypt: key ?? '' },
    consul: { auto_advertise: false, server_auto_join: false, client_auto_join: false },
    leave_on_interrupt: true,
  }
  const server = new HashicorpServer(program, '-config', config, http)
  const members = async (): Promise<readonly ListedMember[]> =>
    (await server.call<{ readonly Members: readonly ListedMember[] }>('GET', 'agent/members')).Members
  return {
    server: await server.ready(),
    pool: { address: `127.0.0.1:${serf}`, key, serverName: 'nomad.global', members },
  }
}

describe.concurrent.for(MODES)('Nomad, $mode', ({ key }) => {
  it('shares its server pool, and is seen to leave', async (context) => {
    const { server, pool } = await startNomad(requirePeer('nomad', context), key)
    await using _ = server
    const node = await server.checkMembership(pool, '.other', tags)
    context.expect(server.decodeErrors).toEqual([])
    server.signal('SIGINT')
    await server.until('the node sees the server leave', () => node.member(pool.serverName)?.status === 'left')
  })

  it('is seen to fail', async (context) => {
    const { server, pool } = await startNomad(requirePeer('nomad', context), key)
    await using _ = server
    const node = await server.join(pool, 'observer.other', tags())
    server.signal('SIGKILL')
    await server.until('the node sees the server fail', () => node.member(pool.serverName)?.status === 'failed')
    context.expect(server.decodeErrors).toEqual([])
  })
})
