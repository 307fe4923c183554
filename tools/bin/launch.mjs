// @ts-check
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { fail } from '../setup/log.mjs'
import { NESTED_FOLDER } from '../setup/root-manifest.mjs'

/**
 * Runs a program in this process. A clone first installs and builds what is missing. An install from Git is built.
 * @param {'agent' | 'lab'} program
 * @returns {Promise<void>}
 */
export async function launch(program) {
  const runner = new URL('../run.mjs', import.meta.url)
  if (existsSync(runner)) {
    process.argv.splice(2, 0, program)
    return import(runner.href)
  }
  const main = new URL(`../../${NESTED_FOLDER}/${program}/dist/main.js`, import.meta.url)
  if (!existsSync(main)) fail('this install from Git was not built; install it again, and allow its script "prepare"')
  process.argv[1] = fileURLToPath(main)
  return import(main.href)
}
