import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rows } from '../../docs/source-map.ts'
import { CLONE, ENV, type Run, shellIn, TIMEOUT_MS } from '../../release/consumer/reader.ts'
import { Terminal } from '../../release/consumer/terminal.ts'
import type { Check, CheckSize, Report } from '../check.ts'

const LIVE_CLUSTER = ['npx hearsay-lab playground', 'all 5 agents see each other as alive']

/** The expected output of the commands that run until Ctrl-C. All others must exit with 0. */
const SERVERS: Readonly<Record<string, readonly string[]>> = {
  'npm start': LIVE_CLUSTER,
  'npx hearsay-agent up': LIVE_CLUSTER,
  'npx hearsay-lab playground': ['http://'],
}

/** Follows the README of the last commit. The check `git-install` runs its example. Regression: readme-commands-fail-in-a-clone. */
export const check: Check = {
  name: 'first-use',
  title: 'the commands of the README work in a fresh clone',
  smallTimeoutMs: 900_000,
  async run(size, report, signal) {
    const home = mkdtempSync(join(tmpdir(), 'hearsay-first-use-'))
    const shell = (folder: string): Run => shellIn(join(home, folder), report, signal)
    try {
      await shell('.')(CLONE)
      await useClone(join(home, 'hearsay'), size, report, shell('hearsay'))
    } finally {
      rmSync(home, { recursive: true, force: true })
    }
  },
}

async function useClone(clone: string, size: CheckSize, report: Report, run: Run): Promise<void> {
  const readme = readFileSync(join(clone, 'README.md'), 'utf8')
  const found = readme.match(/(?<=^|`)(?:npx|npm(?! install))(?: [^\s`#]+)+/gm) ?? ([] as string[])
  const commands = found.toSorted((a, b) => Number(b in SERVERS) - Number(a in SERVERS))
  for (const command of [...Object.keys(SERVERS), 'npm test'])
    report.expect(commands.includes(command), `the README lacks "${command}"`)

  // The first two start together, as in two terminals, so that neither can rely on the other's installation.
  const results = await Promise.allSettled(commands.slice(0, 2).map((command) => serve(command, clone, report)))
  for (const result of results) if (result.status === 'rejected') throw result.reason
  for (const name of ['vitest', '@kubernetes/client-node'])
    report.expect(!existsSync(join(clone, 'node_modules', name)), `npm start has installed ${name}`)

  for (const command of commands.slice(2)) {
    if (command in SERVERS) await serve(command, clone, report)
    // The small size is a part of CI, which has just run `npm test` in a fresh clone.
    else if (size === 'full' || command !== 'npm test') await run(command)
  }
  await run(`npx ${rows.find(({ command }) => command.includes(' sim run '))?.command}`)
  const changes = await run('git status --porcelain')
  report.expect(changes === '', `the commands have changed the clone:\n${changes}`)
}

async function serve(command: string, clone: string, report: Report): Promise<void> {
  report.progress(command)
  const terminal = new Terminal(['bash', '-ec', command], clone, ENV)
  try {
    await terminal.expect(command, SERVERS[command] ?? [], TIMEOUT_MS)
    const url = /http:\/\/127\S+/.exec(terminal.screen)?.[0] ?? ''
    report.expect((await (await fetch(url)).text()).includes('<title>'), `${command} serves no page at ${url}`)
    await terminal.interrupt()
  } finally {
    terminal.signal('SIGKILL')
  }
}
