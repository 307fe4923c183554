import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { HEARSAY } from '../../../../test/support/project.ts'

const CLI = dirname(fileURLToPath(import.meta.url))
const COMMANDS = [
  ...readFileSync(join(CLI, 'program.ts'), 'utf8').matchAll(/import\('\.\/commands\/([\w-]+)\.ts'\)/g),
].map((match) => match[1] as string)

/** The packages that a command may load before its action runs. Each adds its load time to the command. */
const LIGHT_PACKAGES = ['commander', 'hearsay-common', 'hearsay-common/settings', 'picocolors']

/** Returns the files and packages that the given files load through static imports, directly or indirectly. */
function staticImports(...entries: readonly string[]): { files: string[]; packages: string[] } {
  const files = new Set(entries.map((entry) => join(CLI, entry)))
  const packages = new Set<string>()
  for (const file of files) {
    const imports = readFileSync(file, 'utf8').matchAll(/^(?:import|export) (?!type )[\w\s{},*]+ from '([^']+)'/gm)
    for (const [, specifier = ''] of imports) {
      if (specifier.startsWith('.')) files.add(resolve(dirname(file), specifier))
      else if (!specifier.startsWith('node:')) packages.add(specifier)
    }
  }
  return { files: [...files], packages: [...packages].toSorted() }
}

describe('the startup of the CLI', () => {
  it('loads no command before one is selected', () => {
    const { files, packages } = staticImports('main.ts', 'program.ts')
    expect(COMMANDS).toContain('members')
    expect(files.filter((file) => file.startsWith(join(CLI, 'commands')))).toEqual([])
    expect(packages).toEqual(['commander'])
  })

  it.each([
    ['members', 7],
    ['kv get', 15],
  ])('loads few files for "%s", and no unused part of Node.js', (command, maxFiles) => {
    const hook = `const files = []
      process.getBuiltinModule('module').registerHooks({ load: (url, context, next) => (files.push(url), next(url, context)) })
      process.on('exit', () => console.error(JSON.stringify([files, process.moduleLoadList.join()])))`
    const args = [
      '--import',
      `data:text/javascript,${encodeURIComponent(hook)}`,
      HEARSAY,
      ...command.split(' '),
      '--help',
    ]
    const [files, builtins] = JSON.parse(String(spawnSync(process.execPath, args).stderr)) as [string[], string]
    expect(files.filter((url) => !url.includes('/agent/dist/'))).toEqual([])
    expect(files.length).toBeLessThanOrEqual(maxFiles)
    expect(builtins).not.toMatch(/undici|http2/)
  })

  it.each(COMMANDS)('loads neither the library nor a heavy package for "%s"', (command) => {
    const { files, packages } = staticImports('main.ts', 'program.ts', `commands/${command}.ts`)
    expect(files.filter((file) => /[\\/]hearsay[\\/]src[\\/](?!base[\\/])/.test(file))).toEqual([])
    expect(packages.filter((name) => !LIGHT_PACKAGES.includes(name))).toEqual([])
  })
})
