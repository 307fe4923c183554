// Runs a node that advertises the address of the default route. With `workers`, the machine of all members then gets another
// address. With `vpn`, the old address returns soon.
// With `late link`, the link to the other seed comes up after the start. It prints why the node has stopped.
import { execSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createNode } from '../../../packages/hearsay/src/index.ts'

const [, script = '', scene] = process.argv
const ip = (...commands: string[]): unknown => execSync(commands.map((command) => `ip ${command}`).join(' && '))
const options = { bind: '0.0.0.0', portCount: 2, insecure: true }
const seeds = ['10.8.0.2', '10.8.0.3']

if (scene === 'seed') await createNode({ name: 'seed', bind: '10.8.0.3', join: seeds, insecure: true })
else {
  ip('link add eth0 up type veth peer name wan', 'link set wan up', 'address add 10.9.0.2/24 dev eth0')
  ip('route add default via 10.9.0.1')
  const node = await createNode({ ...options, join: scene === 'late link' ? seeds : '10.9.0.2' })
  node.on(
    'warning',
    ({ code, message }) => code === 'ERR_NO_ADVERTISE' && process.stdout.write(message, () => process.exit()),
  )
  if (scene !== 'late link') {
    const startWorker = (): ReturnType<typeof createNode> => createNode({ ...options, join: node.address })
    const worker = await startWorker()
    await worker.ready()
    // If this worker stops first, only its successor can answer the other one. A process manager starts that.
    worker.once('close', () => void startWorker())
    ip('address flush dev eth0', 'address add 10.8.0.2/24 dev eth0', 'route add default via 10.8.0.1')
    if (scene === 'vpn') {
      await once(node, 'fail')
      ip('address add 10.9.0.2/24 dev eth0')
      await once(node, 'join')
      process.stdout.write('running', () => process.exit())
    }
  } else {
    execSync('mount -t tmpfs tmpfs /run')
    ip('netns add seed', 'link add eth1 up type veth peer name eth1 netns seed', 'address add 10.8.0.2/24 dev eth1')
    ip('-n seed address add 10.8.0.3/24 dev eth1', '-n seed link set eth1 up')
    spawn('ip', ['netns', 'exec', 'seed', process.execPath, script, 'seed'], { stdio: 'ignore' })
  }
}
