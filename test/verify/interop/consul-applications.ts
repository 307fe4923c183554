import { FOLDER } from '../../interop/consul/applications/hosts.ts'
import type { ScenarioResult } from '../../interop/consul/applications/scenario-process.ts'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { runOnPrivateMachine } from '../../support/private-machine.ts'
import { builtScript } from '../../support/project.ts'
import type { Check } from '../check.ts'

const PEERS = ['etcd', 'nftables', 'postgresql', 'patroni', 'vault', 'opentofu'] as const
const TIMEOUT_MS = 480_000

/** The small size has a partition and an agent's restart. The full size adds `kill -9` of each leader and of an agent. */
export const check: Check = {
  name: 'consul-applications',
  title: 'Patroni, Vault and OpenTofu never have two leaders or lose a write, through restarts, kills and a partition',
  smallTimeoutMs: TIMEOUT_MS + 10_000,
  async run(size, report) {
    const missing = PEERS.find((peer) => findPeer(peer) === undefined)
    if (missing !== undefined) return report.skip(missingPeer(missing))
    if (networkNamespacePrefix().length === 0) return report.skip('cannot create network namespaces (requires root)')
    report.progress('three hosts with etcd, an agent and the applications')
    const script = builtScript('test/interop/consul/applications/scenario-process.js')
    const command = ['unshare', '--ipc', process.execPath, script, size] // a killed PostgreSQL leaks shared memory
    const machine = { folders: [FOLDER, '/run', '/dev/shm'] }
    const { code, stdout, stderr } = await runOnPrivateMachine(machine, command, { timeoutMs: TIMEOUT_MS })
    const { figures = [], failures = [`exit code ${code}`] } = JSON.parse(stdout || '{}') as Partial<ScenarioResult>
    for (const { name, value, unit } of figures) report.figure(name, value, unit)
    report.expect(failures.length === 0, [...failures, stderr].join('\n'))
  },
}
