import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { inProject } from '../support/project.ts'
import { runProgram } from '../support/run-program.ts'
import { ENTRY_POINT_PROGRAMS, NODE_PROGRAM } from './consumer/inferred-exports.ts'

const PACKAGES = { hearsay: 'hearsay', 'hearsay-extras': 'extras', 'hearsay-agent': 'agent', 'hearsay-lab': 'lab' }
const FLAGS = '--declaration --emitDeclarationOnly --strict --skipLibCheck --preserveSymlinks --types node'.split(' ')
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
  it.each(ENTRY_POINT_PROGRAMS)('can export the result of every function of %s', async (specifier, text) => {
    expect(await compile(`${specifier.replace('/', '-')}.mts`, text)).toEqual([])
  })

  it.each(['node.mts', 'node.cts'])('can export a node, its handles and their results from %s', async (file) => {
    expect(await compile(file, NODE_PROGRAM)).toEqual([])
  })

  it('fails if such a type loses its export', async () => {
    const file = join(root, 'node_modules/hearsay/dist/cjs/types/index.d.ts')
    const declarations = readFileSync(file, 'utf8')
    writeFileSync(file, declarations.replace(/\bProtocolStatus,?/, ''))
    const errors = await compile('control.mts', NODE_PROGRAM)
    writeFileSync(file, declarations)
    expect(errors).toContainEqual(expect.stringMatching(/const handles.*cannot be named.*ProtocolStatus/))
  })
})
