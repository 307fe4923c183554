import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, it } from 'vitest'
import type { NodeOptions } from '../../../packages/hearsay/src/index.ts'
import { TestProcess } from '../../support/child-process.ts'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { runOnPrivateMachine } from '../../support/private-machine.ts'
import { builtScript } from '../../support/project.ts'
import { forbiddenSkip } from '../../support/skips.ts'
import { waitUntil } from '../../support/wait-until.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-startup-'))
writeFileSync(join(folder, 'resolv.conf'), 'nameserver 127.0.0.1\noptions timeout:30\n')
writeFileSync(join(folder, 'hosts'), '127.0.0.1 seed.test\n10.8.0.7 backend.test\n127.0.1.1 debian.test\n')
afterAll(() => rmSync(folder, { recursive: true }))

beforeEach((context) => {
  if (networkNamespacePrefix().length > 0) return
  const reason = 'cannot create network namespaces (requires Linux, root and iproute2)'
  expect(forbiddenSkip(reason)).toBeUndefined()
  context.skip(reason)
})

const device = (name: string, address: string): string[] => [
  `link add ${name} up type veth peer name ${name}-peer`,
  `link set ${name}-peer up`,
  `address add ${address} dev ${name}${address.includes(':') ? ' nodad' : ''}`,
]
const BRIDGE = device('docker0', '172.17.0.1/16')
const BACKEND = device('eth1', '10.8.0.2/24')
const UPLINK = [...device('eth0', '10.9.0.2/24'), 'route add default via 10.9.0.1']
const UNPLUGGED = ['link add unplugged up type veth peer name unplugged-peer', 'address add 10.9.0.2/24 dev unplugged']
const LINK_LOCAL = [...device('meta', '169.254.172.2/22'), 'address add fe80::1/64 dev meta nodad']
const UPLINK_V6 = [...device('eth6', 'fd00::2/64'), 'route add default via fd00::1']

/** Runs a node on a machine that the `ip` commands configure, and returns the first lines that it prints. */
async function run(
  commands: readonly string[],
  options: NodeOptions,
  count = 1,
  seed: NodeOptions = {},
): Promise<string[]> {
  const script = [
    ...['link set lo up', ...commands].map((command) => `ip ${command}`),
    ...['resolv.conf', 'hosts'].map((file) => `mount --bind ${join(folder, file)} /etc/${file}`),
    'while ip link | grep -v unplugged | grep -q "state \\(DOWN\\|LOWER\\)"; do sleep 0.1; done', // a new link takes a moment to come up
    'exec "$@"',
  ].join(' && ')
  const node = [process.execPath, builtScript('test/e2e/startup/node-process.js'), JSON.stringify([options, seed])]
  const lines: string[] = []
  const unshare = ['--net', '--mount', 'sh', '-c', script, 'sh', ...node]
  const child = new TestProcess('unshare', unshare, {}, (line) => lines.push(line))
  try {
    await waitUntil(`${count} lines are printed`, () => lines.length >= count, { timeoutMs: 50_000, seen: () => lines })
    return lines.slice(0, count)
  } finally {
    await child.kill()
  }
}

// regression: wildcard-advertises-wrong-address
describe.concurrent('a node that binds to a wildcard address', () => {
  it.for<[string, string[], NodeOptions, string]>([
    ['the default route', [...BRIDGE, ...UPLINK], {}, '10.9.0.2'],
    ['the route to a seed', [...UPLINK, ...BACKEND], { join: ['127.0.0.1:7000', '10.8.0.7'] }, '10.8.0.2'],
    ['the route to a named seed', [...UPLINK, ...BACKEND], { join: ['silent.test', 'backend.test'] }, '10.8.0.2'],
    ['the route to a seed over a link that is down', [...BRIDGE, ...UNPLUGGED], { join: '10.9.0.7' }, '10.9.0.2'],
    ['a default route that is down', [...BRIDGE, ...UNPLUGGED, 'route add default via 10.9.0.1'], {}, '10.9.0.2'],
    ['the route to a discovered seed', [...UPLINK, ...BACKEND], { join: 'exec:echo 10.8.0.7' }, '10.8.0.2'],
    ['its only address besides a container bridge', [...BRIDGE, ...BACKEND], {}, '10.8.0.2'],
    ['its only address, without a route', [...LINK_LOCAL, ...BACKEND], {}, '10.8.0.2'],
    ['IPv4 rather than a link-local address', [...LINK_LOCAL, ...BRIDGE, ...UPLINK], { bind: '[::]' }, '10.9.0.2'],
    ['the default route of IPv6', [...UPLINK, ...UPLINK_V6], { bind: '[::]' }, '[fd00::2]'],
  ])('advertises by %s', async ([, commands, options, host]) => {
    expect(await run(commands, { bind: '0.0.0.0', ...options })).toEqual([`advertises ${host}:7946`])
  })

  it('refuses to guess between addresses without a route', async () => {
    expect(await run([...device('eth2', '10.7.0.2/24'), ...BACKEND], { bind: '0.0.0.0' })).toEqual(['ERR_NO_ADVERTISE'])
  })

  it('waits for its link to get an address, instead of advertising a container bridge', async () => {
    const lease = 'link show > /dev/null && { { sleep 3; ip address add 10.9.0.2/24 dev unplugged; } & }'
    const lines = await run([...BRIDGE, UNPLUGGED[0] as string, lease], { bind: '0.0.0.0', join: '10.9.0.7' })
    expect(lines).toEqual(['advertises 10.9.0.2:7946'])
  })

  // regression: advertised-debian-host-name-flaps-without-a-reason
  it('refuses to advertise a host name that its machine maps to loopback', async () => {
    expect(await run(UPLINK, { bind: '0.0.0.0', advertise: 'debian.test' })).toEqual(['ERR_BAD_ADDRESS'])
  })

  it('recognizes itself as a seed by another of its addresses', async () => {
    expect(await run(UPLINK, { bind: '0.0.0.0', join: '127.0.0.1' }, 2)).toContain('ready with 1')
  })
})

// regression: seed-named-by-its-debian-host-name-never-starts
it('recognizes itself as a seed by a host name that its machine maps to loopback', async () => {
  expect(await run(UPLINK, { bind: '10.9.0.2', join: 'debian.test' }, 2)).toContain('ready with 1')
})

// regression: dead-address-stays-in-dns-after-an-address-change
it('stops an agent whose machine gets another address, so that it restarts with that one', async () => {
  const command = [process.execPath, builtScript('test/e2e/startup/address-process.js')]
  const { stdout } = await runOnPrivateMachine({ addresses: ['10.9.0.2', '10.8.0.2'] }, command, { timeoutMs: 40_000 })
  expect(stdout).toContain('has changed from 10.9.0.2 to')
})

// regression: link-flap-stops-every-server
it.concurrent.for([
  ['carrier', 'running'],
  ['lease', 'running'],
  ['change', 'stopped'],
] as const)('stops after an outage of its link only if its address has changed (%s)', async ([outage, state]) => {
  const command = [process.execPath, builtScript('test/e2e/startup/link-process.js'), outage]
  const { stdout, stderr } = await runOnPrivateMachine({ folders: ['/run'] }, command, { timeoutMs: 80_000 })
  expect(stdout.trim(), stderr).toBe(state)
})

it.concurrent.for(['workers', 'late link', 'vpn'])(
  'stops only if members reach it at another address (%s)',
  async (scene) => {
    const command = [process.execPath, builtScript('test/e2e/startup/moved-process.js'), scene]
    const { stdout, stderr } = await runOnPrivateMachine({}, command, { timeoutMs: 60_000 })
    expect(stdout, stderr).toContain(scene === 'vpn' ? 'running' : 'has changed from 10.9.0.2 to 10.8.0.2')
  },
)

describe.concurrent('a node that binds to loopback', () => {
  const options = { join: '127.0.0.1:7000' }

  it('warns that a member on another machine cannot reach it', async () => {
    expect(await run(UPLINK, options, 3, { advertise: '10.9.0.7:7000' })).toContain('ERR_NO_ADVERTISE undefined')
  })

  it('does not warn about a member at another address of its own machine', async () => {
    const lines = await run(UPLINK, options, 2, { bind: '0.0.0.0:7000' })
    expect(lines).toEqual(['advertises 127.0.0.1:7946', 'ready with 2'])
  })
})

// regression: slow-dns-holds-up-all-seeds
describe.concurrent('a node whose name server is silent', () => {
  const names = ['one.test', 'two.test', 'three.test']

  it.for(['127.0.0.1:7000', 'seed.test:7000'])('joins %s first, and then warns about the other names', async (seed) => {
    const [, first, ...warnings] = await run([], { join: [...names, seed] }, 5)
    expect(first).toBe('ready with 2')
    expect(warnings.toSorted()).toEqual(names.toSorted().map((name) => `ERR_DISCOVERY ${name}:7946`))
  })
})
