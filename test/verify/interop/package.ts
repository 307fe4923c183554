import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { runOnPrivateMachine } from '../../support/private-machine.ts'
import { inProject } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Check } from '../check.ts'

const STEPS = [
  'the archive',
  'the installation',
  'the dashboard',
  'the upgrade, with a durable store',
  'the reboot',
  'the purge',
]
const MAX_POWER_OFF_MS = 2000

/** Both sizes run test/package/scenario.sh. Only the full size asserts the timing. */
export const check: Check = {
  name: 'package',
  title: 'the Debian package and the archive work in a minimal Debian root without Node.js',
  smallTimeoutMs: 600_000,
  async run(size, report, signal) {
    const mmdebstrap = findPeer('mmdebstrap')
    if (mmdebstrap === undefined) return report.skip(missingPeer('mmdebstrap'))
    if (networkNamespacePrefix().length === 0) return report.skip('cannot create namespaces (requires Linux and root)')
    const root = mkdtempSync(join(tmpdir(), 'hearsay-debian-'))
    const run = async (program: string, ...args: string[]): Promise<void> => {
      const { code, stderr } = await runProgram(program, args, { signal, timeoutMs: 300_000 })
      if (code !== 0) throw new Error(`${program} failed: ${stderr.slice(-2000)}`)
    }
    try {
      report.progress('creating a Debian root')
      // With its own mounts, it cannot leave the real /dev mounted in the folder that is removed below.
      await run('unshare', '--mount', mmdebstrap, '--variant=apt', '--include=systemd-sysv', 'bookworm', root)
      report.progress('building the packages')
      await run(process.execPath, inProject('tools/package.mjs'), join(root, 'packages'))
      report.progress('installing, upgrading, rebooting and purging')
      const { stdout, stderr } = await runOnPrivateMachine(
        { addresses: ['10.0.0.1', '10.0.0.2'], folders: ['/run'] },
        ['bash', inProject('test/package/scenario.sh'), root],
        { timeoutMs: 400_000 },
      )
      const failed = STEPS.find((step) => !stdout.includes(`passed ${step}\n`))
      report.expect(failed === undefined, `${failed} failed: ${stderr.slice(-4000)}`)
      const powerOffMs = Number(/^figure power-off (\d+)$/m.exec(stdout)?.[1])
      report.figure('from "systemctl poweroff" until the instance has left the answers', powerOffMs, 'ms')
      if (size === 'full') report.expect(powerOffMs <= MAX_POWER_OFF_MS, 'the instance stayed listed for too long')
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  },
}
