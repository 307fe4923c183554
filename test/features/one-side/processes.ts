import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { guideApplication } from '../../interop/two-servers/application.ts'
import { Project } from '../../release/consumer/npm-project.ts'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { PM2 } from '../../support/peers.ts'
import { runOnPrivateMachine } from '../../support/private-machine.ts'
import { builtScript, inProject } from '../../support/project.ts'
import type { CheckSize, Report } from '../../verify/check.ts'
import type { RowResult } from './pm2-site.ts'
import type { SiteName } from './pm2-rows.ts'

/** The sites of a size run at the same time, because they mostly wait. */
const SITES: Readonly<Record<CheckSize, readonly SiteName[]>> = {
  small: ['sample'],
  full: ['ordinary faults', 'silence', 'one machine and a witness'],
}
const SITE_TIMEOUT_MS = 280_000

/** Runs the situations of one and two machines with real processes: the migration guide's application under PM2. */
export async function checkProcesses(
  report: Report,
  size: CheckSize = 'full',
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  if (networkNamespacePrefix().length === 0)
    return report.skip('cannot create namespaces (requires root), so the rows with real processes did not run')
  const root = mkdtempSync(join(tmpdir(), 'hearsay-one-side-'))
  const tools = new Project(join(root, 'tools'), process.execPath, report, signal)
  const runSite = async (site: SiteName, i: number): Promise<void> => {
    const project = join(root, `site-${i}`)
    mkdirSync(project)
    symlinkSync(inProject('node_modules'), join(project, 'node_modules'))
    writeFileSync(join(project, 'server.mjs'), guideApplication())
    const pm2 = join(tools.folder, 'node_modules/pm2/bin/pm2')
    const command = [process.execPath, builtScript('test/features/one-side/pm2-process.js'), site, project, pm2]
    const options = { timeoutMs: SITE_TIMEOUT_MS, onStderr: (text: string) => report.progress(text.trim()) }
    const { code, stdout, stderr } = await runOnPrivateMachine({ folders: ['/run'] }, command, options)
    report.expect(code === 0, `PM2, ${site}: it did not finish: ${stderr.slice(-2000)}`)
    for (const line of stdout.match(/.+/g) ?? []) {
      const { name, problems, slowestMs, printed } = JSON.parse(line) as RowResult
      if (slowestMs > 0) report.figure(`PM2, ${name}: slowest request`, Math.round(slowestMs), 'ms')
      report.expect(problems.length === 0, [`PM2, ${name}:`, ...problems.slice(0, 5), ...printed].join('\n'))
    }
  }
  try {
    await tools.run('npm', 'install', '--prefer-offline', '--ignore-scripts', '--no-engine-strict', '--no-audit', PM2)
    await Promise.all(SITES[size].map(runSite))
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}
