import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { inProject } from '../support/project.ts'

const root = mkdtempSync(join(tmpdir(), 'hearsay-peers-'))
afterAll(() => rmSync(root, { recursive: true }))

function manifestOf(folder: string): { peerDependencies: object; peerDependenciesMeta: object } {
  return JSON.parse(readFileSync(inProject(`packages/${folder}/package.json`), 'utf8')) as never
}

function writePackage(folder: string, manifest: object): string {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest))
  writeFileSync(join(folder, 'index.js'), '')
  return folder
}

it.each(['hearsay', 'agent', 'lab'])(
  'installs packages/%s beside the oldest versions of its optional peers',
  (folder) => {
    const { peerDependencies, peerDependenciesMeta } = manifestOf(folder)
    const manifests = [
      { name: 'hearsay', version: '0.1.0', peerDependencies, peerDependenciesMeta },
      ...Object.entries(peerDependencies).map(([name, range]) => ({ name, version: /[\d.]+/.exec(range)?.[0] })),
    ]
    const dependencies = manifests.map((manifest, i) => {
      const cwd = join(root, `${folder}-${i}`)
      writePackage(join(cwd, 'package'), manifest)
      spawnSync('tar', ['czf', 'package.tgz', 'package'], { cwd })
      return [manifest.name, `file:${join(cwd, 'package.tgz')}`]
    })
    const cwd = writePackage(join(root, folder), { dependencies: Object.fromEntries(dependencies) })
    const flags = ['--offline', '--package-lock-only', '--no-audit']
    const { status, stderr } = spawnSync('npm', ['install', ...flags], { cwd, encoding: 'utf8' })
    expect(status, stderr).toBe(0)
  },
)

it.each(['require', 'await import'])('names the version that each feature needs, with %s', (load) => {
  const cwd = join(root, load)
  const modules = join(cwd, 'node_modules')
  for (const path of ['dist', 'package.json'])
    cpSync(inProject(`packages/hearsay/${path}`), join(modules, 'hearsay', path), { recursive: true })
  const node = `(${load}('hearsay')).createNode`
  const uses = {
    '@opentelemetry/api': `${load}('hearsay/opentelemetry')`,
    'express-session': `${load}('hearsay/express-session')`,
    'rate-limiter-flexible': `${load}('hearsay/rate-limiter-flexible')`,
    'socket.io-adapter': `${load}('hearsay/socket.io')`,
    yjs: `${load}('hearsay/yjs')`,
    'prom-client': `(${load}('hearsay/prom-client')).prometheus()`,
    'multicast-dns': `await ${node}({ bind: '127.0.0.1:0', join: 'mdns:shop' })`,
    lmdb: `await (await ${node}({ bind: '127.0.0.1:0', plugins: [(${load}('hearsay/plugins')).store()] })).store('a', { durable: 'a' })`,
  }
  for (const name of Object.keys(uses)) writePackage(join(modules, name), { name, version: '0.10.0' })
  writeFileSync(join(modules, 'prom-client/index.js'), 'exports.register = {}')
  const attempts = Object.values(uses).map(
    (use) => `try { ${use} } catch (error) { console.log(error.code, error.message) }`,
  )
  const program = `(async () => { ${attempts.join('\n')}; process.exit() })()`
  const { stdout } = spawnSync(process.execPath, ['-e', program], { cwd, encoding: 'utf8' })
  expect(stdout.trim().split('\n')).toEqual(
    Object.keys(uses).map((name) =>
      expect.stringMatching(
        `^ERR_MISSING_DEPENDENCY .* needs version [\\d.]+ or newer of "${name}", but 0.10.0 is installed`,
      ),
    ),
  )
})
