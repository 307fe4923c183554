import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { blocksOf } from '../../docs/blocks.ts'
import { CLONE, ENV, type Run, shellIn } from '../../release/consumer/reader.ts'
import { Terminal } from '../../release/consumer/terminal.ts'
import { freePorts } from '../../support/free-ports.ts'
import { inProject } from '../../support/project.ts'
import { waitUntil } from '../../support/wait-until.ts'
import type { Check, Report } from '../check.ts'

const TARGET_SECONDS = 60
const PNPM = 'pnpm@12.27.0'
/** What the README's example and the types need besides hearsay. */
const OTHERS = 'express@5.3.0 express-session@1.19.0 @types/node@26.6.11'

/** The install command of each package manager. pnpm runs only the scripts that are allowed by name. */
const INSTALL: Readonly<Record<string, (url: string) => string>> = {
  npm: (url) => `npm install --prefer-offline '${url}' ${OTHERS}`,
  pnpm: (url) =>
    `npx --yes ${PNPM} add --prefer-offline '${url}' --allow-build='hearsay@${url}' --allow-build=koffi,lmdb,msgpackr-extract ${OTHERS}`,
}

/** Loads every entry point both ways. Only an adapter whose peer is not installed may fail, and must say so. */
const LOAD_ALL = `
const { exports: entries, peerDependencies } = require('hearsay/package.json')
const lacksPeer = ({ code, message }) =>
  code === 'ERR_MISSING_DEPENDENCY' && message.split(' ').at(-1) in peerDependencies
for (const subpath of Object.keys(entries).filter((name) => !name.endsWith('.json') && !name.includes('*')))
  for (const load of [async (name) => require(name), (name) => import(name)])
    load('hearsay' + subpath.slice(1)).catch((error) => { if (!lacksPeer(error)) throw error })
`

/** The last statement fails only if the extras' types are real, and extend those of the library. */
const TYPED_PROGRAM = `
import { createNode } from 'hearsay'
import { mailbox } from 'hearsay/extras'
import { shardedMap } from 'hearsay/plugins'
export * as reconcile from 'hearsay/extras/reconcile'
export * as testing from 'hearsay/testing'

export const starting = createNode({ plugins: [shardedMap(), mailbox()] })
export const map = starting.then((node) => node.shardedMap('a'))
// @ts-expect-error
export const wrong: number = mailbox()
`

/** Installs the last commit from a Git URL into empty projects outside the checkout. */
export const check: Check = {
  name: 'git-install',
  title: "an install from Git gives the library, its types and both commands, and the README's session store works",
  smallTimeoutMs: 600_000,
  async run(size, report, signal) {
    const home = mkdtempSync(join(tmpdir(), 'hearsay-git-install-'))
    try {
      await shellIn(home, report, signal)(CLONE)
      const readme = readFileSync(join(home, 'hearsay/README.md'), 'utf8')
      const app = blocksOf('README.md', readme).find(({ code }) => code.includes("'hearsay/express-session'"))
      if (app === undefined) throw new Error('the README has no session store')
      for (const [manager, install] of Object.entries(INSTALL)) {
        const project = join(home, `${manager} app`)
        const run = shellIn(project, report, signal)
        mkdirSync(project)
        const files = {
          'package.json': '{}',
          'app.mjs': app.code,
          'load.cjs': LOAD_ALL,
          'types.mts': TYPED_PROGRAM,
          'types.cts': TYPED_PROGRAM,
        }
        for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text)

        const start = performance.now()
        const output = await run(`${install(`git+file://${home}/hearsay`)} 2>&1`)
        const seconds = (performance.now() - start) / 1000
        report.figure(`install with ${manager}`, seconds, `s (at most ${TARGET_SECONDS} with a warm cache)`)
        if (size === 'full')
          report.target(seconds <= TARGET_SECONDS, `${manager} took ${seconds.toFixed(0)} s:\n${output.slice(-500)}`)

        await run('node load.cjs')
        await run(
          `'${inProject('node_modules/.bin/tsc')}' --noEmit --strict --types node --module nodenext types.mts types.cts`,
        )
        await shareSession(project, report)
        await runCommands(project, run, report)
      }
      await checkPreparation(shellIn(join(home, 'hearsay'), report, signal), report)
    } finally {
      rmSync(home, { recursive: true, force: true })
    }
  },
}

/** The example answers with the session's id, which is new for each request unless the store has the session. */
async function shareSession(project: string, report: Report): Promise<void> {
  const [httpA, httpB, ...gossip] = await freePorts(4)
  const addresses = gossip.map((port) => `127.0.0.1:${port}`)
  const servers = [httpA, httpB].map((port, i) => {
    const env = { HEARSAY_NAME: `web-${i}`, HEARSAY_BIND: addresses[i], HEARSAY_JOIN: addresses.join() }
    return new Terminal([process.execPath, 'app.mjs'], project, { ...ENV, ...env, PORT: `${port}`, SECRET: 'secret' })
  })
  const get = (port: number | undefined, cookie = ''): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}/`, { headers: { cookie } })
  try {
    const seen = (): string => servers.map(({ screen }) => screen).join('\n')
    for (const port of [httpA, httpB]) {
      const isServing = (): Promise<boolean> =>
        get(port).then(
          ({ ok }) => ok,
          () => false,
        )
      await waitUntil('the example serves', isServing, { timeoutMs: 90_000, seen })
    }
    const login = await get(httpA)
    const id = await login.text()
    const cookie = login.headers.get('set-cookie')?.split(';')[0]
    const read = await (await get(httpB, cookie)).text()
    report.expect(login.ok && read === id, `one process made the session ${id}, and the other read ${read}\n${seen()}`)
    report.expect((await (await get(httpB)).text()) !== id, 'a request without the cookie got the same session')
  } finally {
    for (const server of servers) server.signal('SIGKILL')
  }
}

async function runCommands(project: string, run: Run, report: Report): Promise<void> {
  for (const [command, output] of [
    ['hearsay up --nodes 2', ['all 2 agents see each other as alive']],
    ['hearsay-lab playground', ['http://']],
  ] as const) {
    const terminal = new Terminal(['bash', '-ec', `node_modules/.bin/${command}`], project, ENV)
    try {
      await terminal.expect(command, output)
      const url = /http:\/\/127\S+/.exec(terminal.screen)?.[0] ?? ''
      report.expect((await (await fetch(url)).text()).includes('<title>'), `${command} serves no page at ${url}`)
      await terminal.interrupt()
    } finally {
      terminal.signal('SIGKILL')
    }
  }
  // A sweep runs in worker threads, which are separate entry points.
  const sweep = 'task: swim-detection\ngrid:\n  loss: [0]\nfixed: { nodes: 4, restMs: 1000, watchMs: 8000 }\nseeds: 2\n'
  writeFileSync(join(project, 'sweep.yaml'), sweep)
  await run('node_modules/.bin/hearsay-lab sweep run sweep.yaml --out results.jsonl --workers 2')
}

/** Both package managers run a plain `npm install` in their temporary clone, and hide what it adds. */
async function checkPreparation(run: Run, report: Report): Promise<void> {
  const added = await run('npm install --dry-run --no-save --include=dev --include=peer --include=optional')
  report.expect(/^add rolldown /m.test(added), `the preparation lacks the build tools:\n${added}`)
  const heavy = added.match(/(?<=^add )(?:vitest|playwright-core|@kubernetes\/client-node|@aws-sdk\/client-s3)(?= )/gm)
  report.expect(heavy === null, `the preparation installs ${heavy?.join(', ')}`)
}
