import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { findPeer, missingPeer, type PeerProgram } from '../../support/peers.ts'
import { runOnPrivateMachine } from '../../support/private-machine.ts'
import { inProject } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Report } from '../../verify/check.ts'

/** Makes the "next release" from the package in the current folder, with a higher version. */
const REPACK = `dpkg-deb --raw-extract *.deb tree && sed -i 's/^Version: .*/&+1/' tree/DEBIAN/control &&
  mkdir next && dpkg-deb --build -Znone tree next && rm -r tree`

/**
 * Builds the packages and a minimal Debian root, and runs a script of this folder, which boots hosts from that root.
 * Each `echo 'passed STEP'` of the script must be reached.
 *
 * @param peers - Programs whose paths follow the root in the script's arguments.
 * @returns The script's output, or undefined if the check was skipped.
 */
export async function runScenario(
  name: string,
  peers: readonly PeerProgram[],
  report: Report,
  signal: AbortSignal,
): Promise<string | undefined> {
  const missing = (['mmdebstrap', ...peers] as const).find((peer) => findPeer(peer) === undefined)
  if (missing !== undefined || networkNamespacePrefix().length === 0) {
    report.skip(missing === undefined ? 'cannot create namespaces (requires root)' : missingPeer(missing))
    return undefined
  }
  const [mmdebstrap = '', ...programs] = (['mmdebstrap', ...peers] as const).map((peer) => findPeer(peer) ?? '')
  const script = inProject(`test/release/package/${name}.sh`)
  const root = mkdtempSync(join(tmpdir(), 'hearsay-debian-'))
  const run = async (program: string, ...args: string[]): Promise<void> => {
    const { code, stderr } = await runProgram(program, args, { signal, timeoutMs: 300_000 })
    if (code !== 0) throw new Error(`${program} failed: ${stderr.slice(-2000)}`)
  }
  try {
    report.progress('creating a Debian root')
    // With mounts of its own, it cannot leave the real /dev mounted in the folder that is removed below.
    await run(
      'unshare',
      '--mount',
      mmdebstrap,
      '--variant=apt',
      '--include=systemd-sysv,curl,libatomic1',
      'bookworm',
      root,
    )
    report.progress('building the packages')
    // Some installations of Node.js lack their license file. These packages are never published, so any text will do.
    await run(
      'env',
      `NODE_LICENSE=${inProject('LICENSE')}`,
      process.execPath,
      inProject('tools/package.mjs'),
      join(root, 'packages'),
    )
    await run('env', '-C', join(root, 'packages'), 'sh', '-c', REPACK)
    report.progress('running the hosts')
    const command = ['bash', script, root, ...programs]
    const { stdout, stderr } = await runOnPrivateMachine({ folders: ['/run'] }, command, { timeoutMs: 600_000 })
    const steps = readFileSync(script, 'utf8').match(/(?<=^echo ')passed .*(?='$)/gm) ?? []
    const failed = steps.find((step) => !stdout.includes(`${step}\n`))
    report.expect(steps.length > 0 && failed === undefined, `has not ${failed}: ${stderr.slice(-6000)}`)
    for (const step of steps) if (stdout.includes(step)) report.note(step)
    return stdout
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}
