import { chmodSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { RowResult } from '../../features/replaced-machines/real-site.ts'
import type { Figure } from '../../features/witness-record/pair.ts'
import { SITES, type SiteName } from '../../features/witness-record/sites.ts'
import { guideApplication } from '../../interop/two-servers/application.ts'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { findPeer, missingPeer } from '../../support/peers.ts'
import { runOnPrivateMachine } from '../../support/private-machine.ts'
import { builtScript, inProject } from '../../support/project.ts'
import type { Check, Report } from '../check.ts'

const PEERS = ['postgresql', 'etcd', 'kubernetes-server', 'kubernetes-client'] as const
const SITE_TIMEOUT_MS = 290_000
const SMALL: readonly SiteName[] = ['kubernetes-outage', 'postgres-outage']

/** Runs the Express application of the migration guide on two servers, with the default options and a record. */
export const check: Check = {
  name: 'witness-record',
  title:
    'with a record in Kubernetes or PostgreSQL, either of two servers serves within 10 s of losing the other, and an outage of the record fails no request',
  smallTimeoutMs: 300_000,
  async run(size, report) {
    if (networkNamespacePrefix().length === 0) return report.skip('cannot create namespaces (requires root)')
    const missing = PEERS.find((peer) => findPeer(peer) === undefined)
    if (missing !== undefined) return report.skip(missingPeer(missing))
    const names = size === 'small' ? SMALL : (Object.keys(SITES) as SiteName[])
    const selected = names.filter((name) => name.includes(process.env['HEARSAY_SCENARIO'] ?? ''))
    report.expect(selected.length > 0, `HEARSAY_SCENARIO matches none of: ${names.join(', ')}`)
    await Promise.all(selected.map((name) => checkSite(report, name)))
  },
}

/** Writes the application with a data directory, and without one. Returns both paths. */
function install(folder: string): string[] {
  symlinkSync(inProject('node_modules'), join(folder, 'node_modules'))
  const code = guideApplication()
  const withoutDataDir = code.replace('{ dataDir, ...optionsFromEnv(),', '{ ...optionsFromEnv(), dataDir: undefined,')
  if (withoutDataDir === code) throw new Error('the guide no longer passes dataDir in the expected form')
  return [code, withoutDataDir].map((text, i) => {
    const path = join(folder, `server-${i}.mjs`)
    writeFileSync(path, text)
    return path
  })
}

async function checkSite(report: Report, site: SiteName): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-record-'))
  try {
    chmodSync(folder, 0o755) // PostgreSQL runs below it as another user
    const command = [process.execPath, builtScript('test/features/witness-record/site-process.js'), site]
    const { code, stdout, stderr } = await runOnPrivateMachine(
      { folders: ['/run'] },
      [...command, ...install(folder)],
      {
        env: { TMPDIR: folder },
        timeoutMs: SITE_TIMEOUT_MS,
        onStderr: (text) => report.progress(text.trim()),
      },
    )
    for (const line of stdout.match(/.+/g) ?? []) reportResult(report, JSON.parse(line) as Figure | RowResult)
    report.expect(code === 0, `the site "${site}" did not finish: ${stderr.slice(-1000)}`)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

function reportResult(report: Report, result: Figure | RowResult): void {
  if ('figure' in result) {
    const { figure, value, unit, max } = result
    report.figure(figure, value, unit)
    report.target(value <= max, `${figure} ${value} ${unit}, which exceeds ${max}`)
    return
  }
  const { name, problems, figures, printed } = result
  for (const [figure, ms] of Object.entries(figures)) report.figure(`${name}: ${figure}`, Math.round(ms), 'ms')
  report.expect(problems.length === 0, [`${name}:`, ...problems.slice(0, 5), ...printed].join('\n'))
}
