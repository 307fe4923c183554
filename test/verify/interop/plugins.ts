import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { chromium } from 'playwright-core'
import { pack, Project } from '../../release/consumer/npm-project.ts'
import { extractExamples } from '../../docs/extract.ts'
import { findPeer, libraryPath, missingPeer, PEER_ROOT } from '../../support/peers.ts'
import { inProject } from '../../support/project.ts'
import type { Check, Report } from '../check.ts'

const GUIDE = 'docs/internals/plugins.md'
const TOOLS = ['typescript@5.9.3', '@types/node@26.6.11']
const ESBUILD = inProject('node_modules/.bin/esbuild')

/** Five nodes: three with the plugin, one with an incompatible version and one without it. */
const SCENARIO = `
import type { HearsayNode } from 'hearsay'
import type { AnyPlugin } from 'hearsay/plugin-api'
import { highScore } from './plugin.mjs'
import { highScore as highScoreV2 } from './plugin-v2.mjs'

export interface World {
  createNode<const P extends readonly AnyPlugin[]>(options: { name: string; join: string[]; plugins: P }): Promise<HearsayNode<P>>
  until(condition: () => boolean): Promise<unknown>
}

export async function run(world: World): Promise<string> {
  const a = await world.createNode({ name: 'a', join: [], plugins: [highScore()] })
  const warnings: string[] = []
  a.on('warning', ({ code, peer }) => warnings.push(\`\${code} \${peer}\`))
  const join = [a.address]
  const b = await world.createNode({ name: 'b', join, plugins: [highScore()] })
  const c = await world.createNode({ name: 'c', join, plugins: [highScore()] })
  const newer = await world.createNode({ name: 'newer', join, plugins: [highScoreV2()] })
  const plain = await world.createNode({ name: 'plain', join, plugins: [] })
  const nodes: HearsayNode[] = [a, b, c, newer, plain]
  await world.until(() => nodes.every((node) => node.members().length === 5))

  const events: number[] = []
  c.on('highScore', (score) => events.push(score))
  let broadcasts = 0
  for (const node of nodes) node.on('broadcast', () => broadcasts++)
  a.reportScore(42)
  void plain.broadcast('hello')
  await world.until(() => b.highScore === 42 && c.highScore === 42 && broadcasts === 5)

  const { compatible, incompatible, missing } = a.protocols().find(({ name }) => name === 'high-score')!
  const findings = newer.findings().map(({ code }) => code)
  await Promise.all(nodes.map((node) => node.close()))
  return JSON.stringify({ events, newer: newer.highScore, compatible, incompatible, missing, warnings, findings })
}
`

const EXPECTED = JSON.stringify({
  events: [42],
  newer: 0,
  compatible: ['b', 'c'],
  incompatible: ['newer'],
  missing: ['plain'],
  warnings: ['ERR_PROTOCOL_MISMATCH newer'],
  findings: ['ERR_PROTOCOL_MISMATCH'],
})

const PROGRAMS = {
  'scenario.mts': SCENARIO,
  'sockets.mts': `
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from 'hearsay'
import { run } from './scenario.mjs'

const key = crypto.getRandomValues(new Uint8Array(32))
console.log(await run({
  createNode: (options) => createNode({ ...options, key, bind: '127.0.0.1:0' }),
  async until(condition) {
    while (!condition()) await sleep(20)
  },
}))`,
  'virtual.mts': `
import { virtualNetwork } from 'hearsay/testing'
import { run } from './scenario.mjs'

const net = virtualNetwork({ seed: 7 })
const key = new Uint8Array(32)
const result = await run({ createNode: (options) => net.createNode({ ...options, key }), until: (f) => net.until(f) })
console.log(\`\${result} \${net.traceHash}\`)`,
}

const NOT_INSTALLED = `
import { createNode } from 'hearsay'
import { virtualNetwork } from 'hearsay/testing'

;(await createNode()).reportScore(1)
;(await createNode({ plugins: [] })).on('highScore', () => {})
;(await virtualNetwork().createNode()).rumor.messages()
`

/** Builds the plugin from the guide in a project outside the repository, against the packed library. */
export const check: Check = {
  name: 'plugins',
  title: 'a third-party plugin with its own protocol runs unchanged on sockets, in virtual time and in Chromium',
  smallTimeoutMs: 300_000,
  async run(_size, report, signal) {
    const root = mkdtempSync(join(tmpdir(), 'hearsay-plugins-'))
    try {
      const tarballs = await pack(['hearsay'], join(root, 'tarballs'), report, signal)
      const project = new Project(join(root, 'app'), process.execPath, report, signal)
      await project.install(...tarballs, ...TOOLS)
      const plugin = pluginFromGuide()
      const files = { ...PROGRAMS, 'plugin.mts': plugin, 'plugin-v2.mts': plugin.replace('version: 1', 'version: 2') }
      await compile(project, files)

      const errors = await compile(project, { 'not-installed.mts': NOT_INSTALLED }).catch(String)
      const lines = [...new Set(errors.match(/(?<=^not-installed\.mts\()\d+/gm))].join()
      report.expect(lines === '5,6,7', `each use of a plugin that is not installed must be a type error:\n${errors}`)

      const onSockets = (await project.run('node', 'sockets.mjs')).trim()
      report.expect(onSockets === EXPECTED, `on sockets: ${onSockets}, expected ${EXPECTED}`)
      const virtual = (await project.run('node', 'virtual.mjs')).trim()
      report.expect(virtual.startsWith(`${EXPECTED} `), `in virtual time: ${virtual}, expected ${EXPECTED}`)

      await project.run(ESBUILD, 'virtual.mjs', '--bundle', '--minify', '--format=esm', '--outfile=bundle.js')
      await checkInBrowser(readFileSync(join(project.folder, 'bundle.js'), 'utf8'), virtual, report)
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  },
}

/** Returns the guide's example without the test at its end. */
function pluginFromGuide(): string {
  const code = extractExamples(GUIDE, readFileSync(inProject(GUIDE), 'utf8'))[0]?.code ?? ''
  return code.slice(0, code.indexOf('// 4. ')).replace(/^import .*'hearsay\/testing'\n/m, '')
}

function compile(project: Project, files: Readonly<Record<string, string>>): Promise<string> {
  for (const [name, text] of Object.entries(files)) project.write(name, text)
  const flags = ['--strict', '--skipLibCheck', '--target', 'es2022', '--module', 'nodenext', '--types', 'node']
  return project.run('tsc', ...flags, ...Object.keys(files))
}

/** The output includes the trace hash, so the browser must repeat Node's run event for event. */
async function checkInBrowser(bundle: string, expected: string, report: Report): Promise<void> {
  const executablePath = findPeer('chromium-headless-shell')
  if (executablePath === undefined) return report.skip(missingPeer('chromium-headless-shell'))
  report.figure('browser bundle, minified', bundle.length / 1000, 'kB')
  const server = createServer(({ url }, response) => {
    const isScript = url === '/bundle.js'
    response.setHeader('content-type', `text/${isScript ? 'javascript' : 'html'}; charset=utf-8`)
    response.end(isScript ? bundle : '<link rel="icon" href="data:,"><script type="module" src="/bundle.js"></script>')
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const env = { ...process.env, LD_LIBRARY_PATH: libraryPath(PEER_ROOT) }
  const browser = await chromium.launch({ executablePath, env, args: ['--disable-gpu', '--disable-quic'] })
  try {
    const page = await browser.newPage()
    const outcome = new Promise<string>((resolve) => {
      page.on('console', (message) => resolve(message.text()))
      page.on('pageerror', (error) => resolve(String(error.stack)))
    })
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)
    const output = await outcome
    report.expect(output === expected, `in Chromium: ${output}, expected ${expected}`)
  } finally {
    await browser.close()
    server.close()
  }
}
