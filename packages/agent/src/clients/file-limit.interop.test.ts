import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'
import { TestProcess } from '../../../../test/support/child-process.ts'
import { freePorts } from '../../../../test/support/free-ports.ts'
import { KvAgent } from '../../../../test/support/kv-agents.ts'
import { HEARSAY } from '../../../../test/support/project.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'

async function open(address = ''): Promise<Socket> {
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1').on('error', () => {})
  onTestFinished(() => void socket.destroy())
  await once(socket, 'connect')
  return socket.resume()
}

describe('a client without a token', () => {
  // regression: idle-sockets-on-monitor-port-block-joins
  it.each(['monitor', 'http', 'rpc', 'dns', 'bind'])(
    'cannot use up the files of an agent with idle sockets on its %s port',
    async (flooded) => {
      const names = ['monitor', 'http', 'rpc', 'dns', 'bind']
      const ports = await freePorts(names.length)
      const address = (name: string): string => `127.0.0.1:${ports[names.indexOf(name)]}`
      const command = [process.execPath, HEARSAY, 'agent', ...names.flatMap((name) => [`--${name}`, address(name)])]
      const agent = new TestProcess('sh', ['-c', 'ulimit -n 128 && exec "$@"', 'sh', ...command])
      onTestFinished(() => agent.kill())
      const isOpen = (): Promise<boolean> => open(address('dns')).then(Boolean, () => false)
      await waitUntil('the agent listens', isOpen, { seen: () => agent.output })
      for (let i = 0; i < 200; i++) await open(address(flooded))
      const { node } = (await KvAgent.start('b')).agent
      expect((await node.join(address('bind'))).joined).toHaveLength(1)
    },
  )
})
