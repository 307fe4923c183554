import { setTimeout as sleep } from 'node:timers/promises'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { runOnPrivateMachine } from '../../support/private-machine.ts'
import { builtScript } from '../../support/project.ts'
import type { Check } from '../check.ts'

const MAX_BOOT_MS = 30_000
/** The delay between the starts of two incidents, so that their hosts do not all boot on the same cores at once. */
const STAGGER_MS = 3000
const PEERS = ['openssl', 'etcd'] as const
const SMALL = ['name-server', 'certificate', 'etcd', 'full-disk', 'read-only-disk', 'power-host-1']

/** The incidents run concurrently. Only the full size loses each host in turn, and asserts the time after a boot. */
export const check: Check = {
  name: 'incidents',
  title: 'DNS stays right when the name server, a certificate, etcd, the disk or the power fails',
  smallTimeoutMs: 300_000,
  async run(size, report) {
    const missing = PEERS.find((peer) => findPeer(peer) === undefined)
    if (missing !== undefined) return report.skip(missingPeer(missing))
    if (networkNamespacePrefix().length === 0) return report.skip('cannot create namespaces (requires root)')
    const script = builtScript('test/e2e/incidents/incident-process.js')
    const run = async (incident: string, index: number): Promise<void> => {
      await sleep(index * STAGGER_MS)
      const command = [process.execPath, script, incident, size, ...PEERS.map((peer) => findPeer(peer) ?? '')]
      const { stdout, stderr } = await runOnPrivateMachine({ folders: ['/run'] }, command, { timeoutMs: 280_000 })
      if (stdout === '') return report.expect(false, `${incident} did not finish: ${stderr}`)
      const result = JSON.parse(stdout) as { problems: string[]; answers: number; slowestBootMs: number }
      report.figure(`${incident}: answers checked`, result.answers)
      report.figure(`${incident}: slowest boot or restart`, Math.round(result.slowestBootMs), 'ms')
      report.expect(result.problems.length === 0, `${incident}: ${result.problems.join('\n')}\n${stderr}`)
      if (size === 'full') report.expect(result.slowestBootMs <= MAX_BOOT_MS, `${incident}: DNS was right too late`)
    }
    await Promise.all([...SMALL, ...(size === 'full' ? ['power-host-2', 'power-host-3'] : [])].map(run))
  },
}
