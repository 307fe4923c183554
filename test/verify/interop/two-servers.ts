import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { guideApplication } from '../../interop/two-servers/application.ts'
import type { StepResult } from '../../interop/two-servers/site-process.ts'
import { Project, pack } from '../../release/consumer/npm-project.ts'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { PM2 } from '../../support/peers.ts'
import { runOnPrivateMachine } from '../../support/private-machine.ts'
import { builtScript } from '../../support/project.ts'
import type { Check } from '../check.ts'

const PACKAGES = ['express', 'express-session', 'express-rate-limit', 'socket.io', 'socket.io-adapter', 'lmdb']

const GROWTH = 'from one server to two'
const OUTAGE = 'an outage of 15 s'
/** The lines that hearsay must print in each step, on the first and on the second server. It may print no others. */
const EXPECTED: Readonly<Record<string, readonly [RegExp[], RegExp[]]>> = {
  [GROWTH]: [[/created the data directory/], [/created the data directory/]],
  'a release that crashes': [[], [/a bad release/]],
  'a full disk': [[], [/ERR_DISK_FULL.*free up space/, /ERR_MAP_FILE.*hands its keys to other members/]],
  [OUTAGE]: [[], [/ERR_NO_QUORUM.*hearsay take-over.*hearsay witness/]],
}
/** One worker of either server prints it. */
const TIE_NOTICE = /of these two machines, 10.0.0.1 breaks ties/
/** Express prints the error of a request that was running on the second server when the outage began. */
const FAILED_REQUEST = /^(  \[cause\]: )?HearsayError: .*has no quorum|^ +code: '\w+',?$|^ *\}$/
/** The rest of a stack trace, and the hint that Node.js adds to its first warning. */
const CONTINUATION = /^\s+at |^\(Use `node --trace-warnings/

/** Runs the Express application of the migration guide, with the packed library. */
export const check: Check = {
  name: 'two-servers',
  title:
    'The migration guide leads to two servers under PM2. One gets a crashing release, a full disk and an outage. No session is lost, no request to the other fails, and nothing needless is printed',
  smallTimeoutMs: 400_000,
  async run(_size, report, signal) {
    if (networkNamespacePrefix().length === 0) return report.skip('cannot create namespaces (requires root)')
    const root = mkdtempSync(join(tmpdir(), 'hearsay-two-'))
    try {
      const node = process.execPath
      const project = new Project(join(root, 'shop'), node, report, signal)
      const tarballs = await pack(['hearsay'], join(root, 'packed'), report, signal)
      await project.install('--ignore-scripts', ...tarballs, ...PACKAGES, PM2)
      project.write('server.mjs', guideApplication())

      const command = [process.execPath, builtScript('test/interop/two-servers/site-process.js'), project.folder, node]
      const { stdout, stderr } = await runOnPrivateMachine({ folders: ['/run'] }, command, { timeoutMs: 280_000 })
      if (stdout === '') return report.expect(false, `it did not finish: ${stderr}`)
      for (const { name, problems, slowestMs, printed } of JSON.parse(stdout) as StepResult[]) {
        report.figure(`${name}: slowest request to the healthy server`, Math.round(slowestMs), 'ms')
        report.expect(problems.length === 0, `${name}: ${problems.join('\n')}`)
        const notices = printed.flat().filter((line) => TIE_NOTICE.test(line)).length
        report.expect(notices === Number(name === GROWTH), `${name}: ${notices} lines say who breaks ties`)
        for (const [i, lines] of printed.entries()) {
          const expected = EXPECTED[name]?.[i] ?? []
          const allowed = [
            CONTINUATION,
            ...expected,
            TIE_NOTICE,
            ...(name === OUTAGE && i === 1 ? [FAILED_REQUEST] : []),
          ]
          const needless = lines.filter((line) => !allowed.some((pattern) => pattern.test(line)))
          const missing = expected.filter((pattern) => !lines.some((line) => pattern.test(line)))
          report.expect(needless.length === 0, `${name}: server ${i + 1} printed:\n${needless.join('\n')}`)
          report.expect(missing.length === 0, `${name}: server ${i + 1} did not print ${missing.join(', ')}`)
        }
      }
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  },
}
