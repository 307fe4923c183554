// Runs a node whose link to its only peer goes down for a while, just after Docker's bridge has come up. With the
// argument `lease`, the link also loses its address meanwhile. With `change`, it then gets another one. It prints
// whether the node is still running.
import { execSync, spawn } from 'node:child_process'
import { createNode } from '../../../packages/hearsay/src/index.ts'
import { waitUntil } from '../../support/wait-until.ts'

const [, script = '', role] = process.argv
const ip = (...commands: string[]): unknown => execSync(commands.map((command) => `ip ${command}`).join(' && '))

if (role === 'peer') await createNode({ name: 'peer', bind: '10.9.0.3', join: '10.9.0.2', insecure: true })
else {
  ip('netns add peer', 'link add eth0 up type veth peer name eth0 netns peer', 'address add 10.9.0.2/24 dev eth0')
  ip('-n peer address add 10.9.0.3/24 dev eth0', '-n peer link set eth0 up')
  ip('link add docker0 up type veth peer name container', 'address add 172.17.0.1/16 dev docker0')
  spawn('ip', ['netns', 'exec', 'peer', process.execPath, script, 'peer'], { stdio: 'ignore' })
  await waitUntil('the link is up', () => String(ip('link show eth0')).includes('state UP'))
  const node = await createNode({ bind: role === 'change' ? '0.0.0.0' : '10.9.0.2', insecure: true })
  const reaches = (status: string): Promise<unknown> =>
    waitUntil(`the peer is ${status}`, () => node.isClosed || node.member('peer')?.status === status)
  await reaches('alive')
  ip('link set container up', '-n peer link set eth0 down')
  if (role !== 'carrier') ip('address flush dev eth0')
  await reaches('failed')
  if (role !== 'carrier') ip(`address add 10.9.0.${role === 'lease' ? 2 : 33}/24 dev eth0`)
  ip('-n peer link set eth0 up')
  await (role === 'change'
    ? waitUntil('the node has stopped', () => node.isClosed, { timeoutMs: 45_000 })
    : reaches('alive'))
  process.stdout.write(node.isClosed ? 'stopped\n' : 'running\n', () => process.exit())
}
