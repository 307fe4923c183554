import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { pack, Project } from '../../release/consumer/npm-project.ts'
import { followQuickStart } from '../../release/consumer/quick-start.ts'
import { blocksOf } from '../../docs/blocks.ts'
import { markdownBelow } from '../../docs/pages.ts'
import { inProject } from '../../support/project.ts'
import type { Check } from '../check.ts'

const REQUIRED = ['first-cluster', 'adapters', 'agent'].map((name) => `docs/${name}.md`)
const MAX_SECONDS = 300

/** Follows each quick start in an empty folder outside the repository. */
export const check: Check = {
  name: 'quick-starts',
  title: 'with the packed packages, the quick starts give a cluster, a socket.io application and a service in DNS',
  smallTimeoutMs: 600_000,
  async run(size, report, signal) {
    const blocks = markdownBelow('.')
      .flatMap((page) => blocksOf(page, readFileSync(inProject(page), 'utf8')))
      .filter(({ mark }) => mark === 'quickstart')
    const root = mkdtempSync(join(tmpdir(), 'hearsay-quick-starts-'))
    try {
      const tarballs = await pack(['hearsay', 'extras', 'agent'], join(root, 'tarballs'), report, signal)
      for (const page of new Set([...REQUIRED, ...blocks.map((block) => block.page)])) {
        const steps = blocks.filter((block) => block.page === page)
        report.expect(
          steps.some(({ output }) => output.length > 0),
          `${page} has no step with an output`,
        )
        const project = new Project(join(root, basename(page, '.md')), process.execPath, report, signal)
        rmSync(join(project.folder, 'package.json')) // the page creates it
        const started = performance.now()
        await followQuickStart(steps, project, { hearsay: tarballs.slice(0, 1), 'hearsay-agent': tarballs })
        const seconds = (performance.now() - started) / 1000
        report.figure(`${page}, with the installation`, seconds, `s (at most ${MAX_SECONDS})`)
        report.target(size === 'small' || seconds <= MAX_SECONDS, `${page} takes ${seconds.toFixed()} s`)
      }
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  },
}
