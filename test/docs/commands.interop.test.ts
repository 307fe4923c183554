import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { describe, expect, it, type TestContext } from 'vitest'
import { requirePrivateMachine, runOnPrivateMachine } from '../support/private-machine.ts'
import { HEARSAY, HEARSAY_LAB, inProject, PROJECT } from '../support/project.ts'
import type { ProgramResult } from '../support/run-program.ts'
import { requirePeer } from '../support/skips.ts'
import { type Block, blocksOf, SLOW_COMMAND } from './blocks.ts'
import { markdownBelow } from './pages.ts'

/** The lines of `sh` blocks that this test leaves out, and why. It runs all others as they are. */
const NOT_EXECUTED: readonly (readonly [line: RegExp, reason: string])[] = [
  [/^npm install /, 'needs the registry; the checks `consumer` and `quick-starts` install the packed packages locally'],
  [/^(?:npm start|npx hearsay-lab (?:playground|experiment run sir-model))(?: +#|$)/, 'the check `first-use` runs it'],
  [/^npm test /, 'CI runs it'],
  [/^HEARSAY_RECORD=1 npm run verify/, 'changes the checkout; the check `determinism` computes the same hashes'],
  [/^docker build /, 'needs a Docker engine; the workflow `test` runs it'],
  [/^kubectl .* exec |^curl http:\/\/web-clusterset/, 'needs a Kubernetes cluster with kubelets'],
  [/^maelstrom test /, 'needs Maelstrom'],
  [/^(?:cp \S+\.pml|spin|gcc) /, 'needs SPIN and a compiler; the check `ownership-model` searches the same models'],
  [/^ssh /, 'needs an SSH server'],
  [/^hearsay-lab object-repair /, 'needs an S3 account; the check `object-repair` runs it against SeaweedFS'],
  [SLOW_COMMAND, 'slow; the check `lab-commands` and the checks of the studies run it'],
]

const PEERS = [
  ...(['bind9-dnsutils', 'consul', 'coredns', 'etcd', 'iproute2', 'openssl', 'serf'] as const),
  ...(['kubernetes-client', 'kubernetes-server', 'prometheus-alertmanager'] as const),
  ...(['dnsmasq-base', 'haproxy', 'nginx', 'prometheus'] as const),
]
/** Only stops a scenario that hangs. */
const TIMEOUT_S = 200
const BLOCK_CALL = /^ *block (\S+)(?: '(.*)')?$/gm

const blocks = markdownBelow('.')
  .flatMap((page) => blocksOf(page, readFileSync(inProject(page), 'utf8')))
  .filter(({ language, mark }) => language === 'sh' && mark === '')
const RUNBOOKS = 'docs/agent-operations.md'
const runbooksLine = readFileSync(inProject(RUNBOOKS), 'utf8').split('\n').indexOf('## Runbooks')
/** The checks `package` and `runbooks` run these blocks, on hosts with systemd. */
const needsSystemd = ({ page, line, code }: Block): boolean =>
  (page === RUNBOOKS && line > runbooksLine) || (page === 'deploy/README.md' && /hearsay[-_]\*|^systemctl /m.test(code))
const executable = blocks.filter((block) => executedPart(block).trim() !== '' && !needsSystemd(block))
const scenarios = readFileSync(inProject('test/docs/scenarios.sh'), 'utf8')
const functions = [...scenarios.matchAll(/^test_(\w+)\(\) \{\n([\s\S]*?)^\}/gm)]

describe('the sh blocks in the documentation', () => {
  it('are each run by a scenario, or listed with a reason', () => {
    const calls = functions.flatMap(([, , body = '']) => [...body.matchAll(BLOCK_CALL)])
    const called = calls.map(([, page = '', text]) => findBlock(page, text))
    const missing = executable.filter((block) => !called.includes(block)).map(({ page, line }) => `${page}:${line}`)
    expect(missing, 'add these to test/docs/scenarios.sh').toEqual([])
    const lines = blocks.flatMap(({ code }) => code.split('\n'))
    expect(NOT_EXECUTED.filter(([pattern]) => !lines.some((line) => pattern.test(line)))).toEqual([])
  })

  it.for(functions.map(([, name]) => name))('work in the scenario %s', async (name, context) => {
    const { stdout, stderr } = await runScenario(`test_${name}`, context)
    expect(stdout.endsWith('finished\n'), stderr).toBe(true)
  })

  it.for([
    ['a command fails', 'hearsay members\ntrue', 'cannot reach an agent'],
    ['a server does not start', 'hearsay agent --key-file missing', 'missing'],
    ['a server does not start in the background', 'hearsay agent --key-file missing &\nwait', 'missing'],
    ['the output is wrong', "block <(echo 'echo a')\nprinted a b", 'grep'],
  ] as const)('fail if %s', async ([, script, message], context) => {
    const { stdout, stderr } = await runScenario(script, context)
    expect(stdout).not.toContain('finished')
    expect(stderr).toContain(message)
  })
})

/** Empties the lines that are not executed, so that the others keep their numbers. */
function executedPart({ code }: Block): string {
  return code.replaceAll(/^.+$/gm, (line) => (NOT_EXECUTED.some(([pattern]) => pattern.test(line)) ? '' : line))
}

function findBlock(page: string, text = ''): Block {
  const [block, ...others] = executable.filter((one) => `/${one.page}`.endsWith(`/${page}`) && one.code.includes(text))
  if (block === undefined || others.length > 0) throw new Error(`${page} must have exactly one block with "${text}"`)
  return block
}

async function runScenario(command: string, context: TestContext): Promise<ProgramResult> {
  requirePrivateMachine(context)
  const peers = PEERS.map((peer) => requirePeer(peer, context))
  const home = mkdtempSync(join(tmpdir(), 'hearsay-commands-'))
  try {
    const bin = join(home, 'node_modules/.bin') // where npx looks
    mkdirSync(bin, { recursive: true })
    symlinkSync(HEARSAY, join(bin, 'hearsay'))
    symlinkSync(HEARSAY_LAB, join(bin, 'hearsay-lab'))
    for (const peer of peers)
      writeFileSync(join(bin, basename(peer)), `#!/bin/sh\nexec '${peer}' "$@"`, { mode: 0o755 })
    for (const folder of ['.build', 'deploy']) symlinkSync(inProject(folder), join(home, folder))
    const withFiles = scenarios.replaceAll(BLOCK_CALL, (_call, page: string, text?: string) => {
      const block = findBlock(page, text)
      const file = join(home, block.page.replaceAll('/', '-') + `@${block.line}`)
      writeFileSync(file, executedPart(block))
      return `block '${file}'`
    })
    writeFileSync(join(home, 'scenarios.sh'), `${withFiles}\n${command}\nfinish`)
    const path = [bin, dirname(process.execPath), process.env['PATH']].join(':')
    const env = [`PATH=${path}`, `HOME=${home}`, `TMPDIR=${home}`, 'XDG_RUNTIME_DIR=/run', `PROJECT=${PROJECT}`]
    const bash = ['bash', '-c', 'source "$PROJECT/test/docs/machine.sh"; source scenarios.sh']
    const limited = ['env', '-i', ...env, 'timeout', String(TIMEOUT_S), ...bash]
    const options = { cwd: home, timeoutMs: (TIMEOUT_S + 10) * 1000 }
    return await runOnPrivateMachine({ folders: ['/run', '/var/lib'] }, limited, options)
  } finally {
    rmSync(home, { recursive: true, force: true })
  }
}
