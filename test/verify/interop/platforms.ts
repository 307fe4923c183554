import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { blocksOf } from '../../docs/blocks.ts'
import { Project, pack } from '../../release/consumer/npm-project.ts'
import { networkNamespacePrefix } from '../../support/network-namespace.ts'
import { findPeer, missingPeer, PM2 } from '../../support/peers.ts'
import { runOnPrivateMachine } from '../../support/private-machine.ts'
import { builtScript, inProject } from '../../support/project.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const MAX_SETUP_LINES = 25
/** The platforms of a lane run one after another. At full size there is one lane, because each needs a whole core. */
const LANES = [['kubernetes', 'fly'], ['ecs', 'compose'], ['pm2']]
const REPLICAS = { small: 2, full: 3 }

interface Result {
  readonly requests?: number
  readonly problems: readonly string[]
  readonly warnings: readonly string[]
}

/** Installs and builds a copy of `examples/shop`, and deploys it with the settings of each of its manifests. */
export const check: Check = {
  name: 'platforms',
  title:
    'The reference application is deployed under load with no failed request and no lost state, under PM2 and on imitations of Kubernetes, Docker Compose, ECS and Fly.io',
  smallTimeoutMs: 400_000,
  async run(size, report, signal) {
    checkSources(report)
    if (networkNamespacePrefix().length === 0) return report.skip('cannot create network namespaces')
    if (findPeer('nginx') === undefined) return report.skip(missingPeer('nginx'))
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-platforms-'))
    try {
      const project = new Project(join(folder, 'shop'), process.execPath, report, signal)
      cpSync(inProject('examples/shop'), project.folder, { recursive: true })
      const tarballs = await pack(['hearsay'], join(folder, 'packed'), report, signal)
      await project.run(
        'npm',
        'install',
        '--prefer-offline',
        '--ignore-scripts',
        '--no-engine-strict',
        PM2,
        ...tarballs,
      )
      await project.run('npm', 'run', 'build')
      const runLane = async (names: readonly string[]): Promise<void> => {
        for (const name of names) {
          const { requests = 0, problems, warnings } = await deploy(project, name, size)
          report.figure(`${name}: requests`, requests)
          const lines = [...problems.slice(0, 10), ...warnings].join('\n')
          report.expect(problems.length === 0, `${name} had ${problems.length} problems:\n${lines}`)
        }
      }
      await Promise.all((size === 'small' ? LANES : [LANES.flat()]).map(runLane))
      if (size === 'small') return
      await project.run('npm', 'test')
      const { problems } = await deploy(project, 'ecs', 'small', 'outage')
      report.figure('problems if all containers are killed first', problems.length)
      report.expect(
        problems.some((problem) => problem.startsWith('lost state')),
        `the check does not notice lost state, but only:\n${problems.slice(-5).join('\n')}`,
      )
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  },
}

async function deploy({ folder }: Project, name: string, size: CheckSize, ...fault: string[]): Promise<Result> {
  const script = builtScript('test/features/platforms/platform-process.js')
  const command = [process.execPath, script, name, `${REPLICAS[size]}`, ...fault]
  const { code, stdout, stderr } = await runOnPrivateMachine({ folders: ['/run'] }, command, {
    cwd: folder,
    timeoutMs: 200_000,
  })
  return code === 0 ? (JSON.parse(stdout) as Result) : { problems: [`exit code ${code}: ${stderr}`], warnings: [] }
}

/** Counts the lines of the set-up, and compares the guide's recipes with the manifests that are deployed. */
function checkSources(report: Report): void {
  const read = (path: string): string => readFileSync(inProject(path), 'utf8')
  const lines = (text: string): string[] => text.split('\n').map((line) => line.trim())
  const setup = lines(read('examples/shop/main.ts') + read('examples/shop/telemetry.ts')).filter((line) =>
    /^[^/]/.test(line),
  )
  report.figure('lines of main.ts and telemetry.ts', setup.length)
  report.expect(setup.length <= MAX_SETUP_LINES, `the set-up has more than ${MAX_SETUP_LINES} lines`)

  const manifests = ['kubernetes.yaml', 'compose.yaml', 'ecs-task.json', 'fly.toml', 'pm2.json']
  const recipes = blocksOf('deploy.md', read('docs/deploy.md')).filter(({ mark }) => mark === 'fragment')
  for (const [i, name] of manifests.entries()) {
    const deployed = lines(read(`examples/shop/${name}`))
    const unknown = lines(recipes[i]?.code ?? 'no recipe').filter((line) => !deployed.includes(line) && line !== '# …')
    report.expect(unknown.length === 0, `the guide's recipe differs from ${name}: ${unknown.join('\n')}`)
  }
}
