import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Scenario } from '../../interop/single-server/scenarios.ts'
import { Project } from '../../release/consumer/npm-project.ts'
import { PeerServer } from '../../support/peer-server.ts'
import { findPeer, missingPeer, PM2 } from '../../support/peers.ts'
import type { Check } from '../check.ts'

const SIZES = {
  small: { saves: 1, sessions: 1000, killsMs: [5], orders: ['201'] },
  full: { saves: 7, sessions: 100_000, killsMs: [0, 10, 40, 150], orders: ['012', '201', '120'] },
}

/** Runs an Express application with a map that has a folder, on real processes. */
export const check: Check = {
  name: 'single-server',
  title: 'sessions survive node --watch, a restart, pm2 restart and a stop of three servers, and no logout is undone',
  smallTimeoutMs: 400_000,
  async run(size, report, signal) {
    const { saves, sessions, killsMs, orders } = SIZES[size]
    const root = mkdtempSync(join(tmpdir(), 'hearsay-single-'))
    const run = async <T>(name: string, play: (scenario: Scenario) => Promise<T>): Promise<T> => {
      await using scenario = new Scenario(name, root, report)
      return await play(scenario)
    }
    try {
      report.figure('from a save to the first answer', await run('watch', (it) => it.watch(saves)), 'ms')
      const { stopMs, loadMs } = await run('restart', (it) => it.restart(sessions))
      report.figure(`a stop with ${sessions} sessions`, stopMs, 'ms')
      report.figure('from listening to the first session', loadMs, 'ms')
      report.figure('kills that left a file', await run('kill -9', (it) => it.kill(killsMs)))
      await run('three servers', (it) => it.threeServers(orders.map((order) => Array.from(order, Number))))
      const project = new Project(join(root, 'tools'), process.execPath, report, signal)
      await project.run('npm', 'install', '--prefer-offline', '--ignore-scripts', '--no-engine-strict', PM2)
      await run('pm2', (it) => it.pm2(join(project.folder, 'node_modules/.bin/pm2')))
      if (size === 'small') return
      if (findPeer('redis-server') === undefined) return report.skip(missingPeer('redis-server'))
      await using redis = await PeerServer.start('redis-server')
      const withRedisMs = await run('watch with Redis', (it) =>
        it.watch(saves, { REDIS_URL: `redis://${redis.address}` }),
      )
      report.figure('from a save to the first answer, with Redis', withRedisMs, 'ms')
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  },
}
