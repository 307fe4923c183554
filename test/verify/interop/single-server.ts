import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Deployment } from '../../interop/single-server/deployment.ts'
import { CONTAINER_SCENARIOS, FULL_SCENARIOS, SCENARIOS } from '../../interop/single-server/scenarios.ts'
import { Project } from '../../release/consumer/npm-project.ts'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { NODEMON, PM2 } from '../../support/peers.ts'
import type { Check } from '../check.ts'

const SIZES = {
  small: { rounds: 1, sessions: 100, pm2Sessions: 1000, crashes: ['ready', '100'] },
  full: {
    rounds: 3,
    sessions: 2000,
    pm2Sessions: 30_000,
    crashes: ['ready', 'ready', 'ready', '0', '25', '50', '75', '100', '150', '200', '300', '400', '600'],
  },
}
/** How many scenarios run at once. */
const LANES = 3

/** Stops an Express application with a data directory in every usual way, and reads all of its sessions afterward. */
export const check: Check = {
  name: 'single-server',
  title: 'with a data directory, every session and every logout survives PM2, nodemon, crashes and overlapping deploys',
  smallTimeoutMs: 400_000,
  async run(size, report, signal) {
    const hasNamespaces = networkNamespacePrefix().length > 0
    if (!hasNamespaces) report.skip('cannot create network namespaces, so the scenarios with containers did not run')
    const root = mkdtempSync(join(tmpdir(), 'hearsay-single-'))
    const tools = new Project(join(root, 'tools'), process.execPath, report, signal)
    let installed: Promise<unknown> | undefined
    const program = async (name: string): Promise<string> => {
      const flags = ['--prefer-offline', '--ignore-scripts', '--no-engine-strict']
      await (installed ??= tools.run('npm', 'install', ...flags, PM2, NODEMON))
      return join(tools.folder, 'node_modules/.bin', name)
    }
    const scenarios = {
      ...SCENARIOS,
      ...(hasNamespaces && CONTAINER_SCENARIOS),
      ...(size === 'full' && FULL_SCENARIOS),
    }
    const queue = Object.entries(scenarios).entries()
    const runLane = async (): Promise<void> => {
      for (const [i, [name, scenario]] of queue) {
        if (signal.aborted) return report.expect(false, `${name}: aborted before it began`)
        report.progress(name)
        await using app = new Deployment(name, join(root, `${i}`), report)
        await scenario(app, { ...SIZES[size], program }).catch((error: Error) => app.expect(false, `${error.stack}`))
      }
    }
    try {
      await Promise.all(Array.from({ length: LANES }, runLane))
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  },
}
