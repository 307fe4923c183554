import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { gzipSync } from 'node:zlib'
import { VERSION } from '../../packages/agent/src/version.ts'
import { recordClusters } from './clusters.ts'
import { recordDisk } from './disk.ts'
import { fixtureFolder, stringify } from './fixtures.ts'
import { createIdentities } from './identities.ts'
import { MODES, recordSession } from './sessions.ts'
import { recordMessages, wireFormats } from './wire-formats.ts'

// Records the fixtures of the current version. It never replaces those of a released version.
const folder = fixtureFolder(VERSION)
if (execFileSync('git', ['tag', '--list', `v${VERSION}`]).length > 0) {
  const advice = 'Set the next version first, with "node tools/release.mjs version X.Y.Z".'
  process.stderr.write(`Version ${VERSION} is released, so its fixtures must not change. ${advice}\n`)
  process.exit(1)
}

const toLines = (items: readonly unknown[]): string => `[\n${items.map(stringify).join(',\n')}\n]\n`
const identities = createIdentities()
const files = new Map<string, string | Uint8Array>([
  ['identities.json', `${JSON.stringify(identities, undefined, 2)}\n`],
  ['messages.json', toLines(recordMessages(await wireFormats(identities)))],
  ['clusters.json.gz', gzipSync(toLines(await recordClusters()))],
])
for (const mode of MODES) files.set(`${mode}-session.json`, toLines(await recordSession(mode, identities)))

const scratch = mkdtempSync(join(tmpdir(), 'hearsay-fixtures-'))
await recordDisk(scratch, identities)
for (const entry of readdirSync(scratch, { recursive: true, withFileTypes: true })) {
  if (!entry.isFile() || entry.name.endsWith('lock') || entry.name === '.gitignore') continue
  const path = join(entry.parentPath, entry.name)
  const name = join('disk', relative(scratch, path))
  if (name.endsWith('.mdb'))
    files.set(`${name}.gz`, gzipSync(readFileSync(path))) // mostly empty pages
  else files.set(name, readFileSync(path))
}
rmSync(scratch, { recursive: true })

rmSync(folder, { recursive: true, force: true })
for (const [name, contents] of files) {
  mkdirSync(dirname(join(folder, name)), { recursive: true })
  writeFileSync(join(folder, name), contents)
}
process.stdout.write(`recorded ${files.size} files in test/compatibility/${VERSION}\n`)
