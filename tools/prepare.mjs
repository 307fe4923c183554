// @ts-check
// Builds the package that an install from Git packs. The package manager has just run `npm install` in its temporary
// clone. npm then runs the script "prepare". pnpm leaves that script to `npm install`, where .npmrc disables it, and
// runs "prepack".
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { checkNode } from './setup/node-version.mjs'
import { at } from './setup/root.mjs'
import { NESTED, NESTED_FOLDER } from './setup/root-manifest.mjs'

/** The start of an import of a nested package, up to the hyphen in its name. */
const NESTED_IMPORT = new RegExp(
  `(?<=\\b(?:from |import[ (]|require\\()["']hearsay)-(?=(?:${NESTED.join('|')})["'/])`,
  'g',
)

checkNode()
const { ensureBuilt } = await import('./setup/build.mjs')
await ensureBuilt('packages')

rmSync(at(NESTED_FOLDER), { recursive: true, force: true })
for (const folder of NESTED)
  cpSync(at('packages', folder), at(NESTED_FOLDER, folder), {
    recursive: true,
    filter: (path) => !/(?:node_modules|\.test\.ts|\.md)$/.test(path),
  })
for (const path of globSync('*/dist/**/*.{js,d.ts}', { cwd: at(NESTED_FOLDER) })) {
  const file = at(NESTED_FOLDER, path)
  writeFileSync(file, readFileSync(file, 'utf8').replace(NESTED_IMPORT, '/'))
}
