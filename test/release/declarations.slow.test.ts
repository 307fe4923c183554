import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { inProject } from '../support/project.ts'
import { runProgram } from '../support/run-program.ts'
import { generateWrappers } from './consumer/wrappers.ts'
import { sample } from '../support/size.ts'

const PACKAGES = { hearsay: 'hearsay', 'hearsay-extras': 'extras', 'hearsay-agent': 'agent', 'hearsay-lab': 'lab' }
const FLAGS = '--declaration --emitDeclarationOnly --strict --skipLibCheck --preserveSymlinks --types node'.split(' ')
const programs = generateWrappers()
const root = mkdtempSync(join(tmpdir(), 'hearsay-declarations-'))

// The packages are copied, because the compiler names any type of a linked package by its path.
beforeAll(() => {
  const modules = join(root, 'node_modules')
  mkdirSync(modules)
  for (const [name, folder] of Object.entries(PACKAGES)) {
    const filter = (path: string): boolean => !/\.(?:js|map)$/.test(path)
    for (const part of ['package.json', 'dist'])
      cpSync(inProject(`packages/${folder}/${part}`), join(modules, name, part), { recursive: true, filter })
  }
  for (const name of readdirSync(inProject('node_modules')))
    if (!name.startsWith('hearsay')) symlinkSync(inProject(`node_modules/${name}`), join(modules, name), 'junction')
})
afterAll(() => rmSync(root, { recursive: true }))

/** Compiles a program on its own, and returns each error with the line that caused it. */
async function compile(file: string, text: string): Promise<string[]> {
  writeFileSync(join(root, file), text)
  const args = [inProject('node_modules/typescript/bin/tsc'), ...FLAGS, '--module', 'nodenext', file]
  const { code, stdout } = await runProgram(process.execPath, args, { cwd: root, timeoutMs: 200_000 })
  const errors = [...stdout.matchAll(/\((\d+),\d+\): error (.*)/g)]
  if (code !== 0 && errors.length === 0) throw new Error(stdout)
  return errors.map(([, line, error]) => `${text.split('\n')[Number(line) - 1]}: ${error}`)
}

describe('a project with `declaration: true`', () => {
  it.each(sample([...programs], 4))('can export a wrapper around every member of %s', async (specifier, text) => {
    expect(await compile(`${specifier.replace('/', '-')}.mts`, text)).toEqual([])
  })

  it('can do so from CommonJS', async () => {
    expect(await compile('plugins.cts', programs.get('hearsay/plugins') as string)).toEqual([])
  })

  it('fails without the entry point through which the compiler names the other types', async () => {
    const file = join(root, 'node_modules/hearsay/package.json')
    const manifest = readFileSync(file, 'utf8')
    writeFileSync(file, manifest.replace('"./internal/*.js"', '"./missing.js"'))
    const errors = await compile('control.mts', programs.get('hearsay') as string)
    writeFileSync(file, manifest)
    expect(errors).toContainEqual(expect.stringContaining('cannot be named'))
  })
})
