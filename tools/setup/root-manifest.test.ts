import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { inProject, PROJECT } from '../../test/support/project.ts'

type Manifest = Record<string, Record<string, unknown> | undefined>

const path: string = './root-manifest.mjs'
const { derivedFields } = (await import(path)) as { derivedFields: (root: string) => Manifest }
const read = (folder: string): Manifest =>
  JSON.parse(readFileSync(inProject(`${folder}/package.json`), 'utf8')) as Manifest
const root = read('.')

it('has the exports and dependencies of the packages; "node tools/release.mjs version VERSION" renews them', () => {
  const derived = derivedFields(PROJECT)
  expect(Object.fromEntries(Object.keys(derived).map((field) => [field, root[field]]))).toEqual(derived)
})

it.each(['extras', 'agent', 'lab'])('admits the versions that packages/%s depends on', (folder) => {
  const ranges = Object.entries(read(`packages/${folder}`)['dependencies'] ?? {})
  for (const [name, version] of ranges.filter(([each]) => !each.startsWith('hearsay'))) {
    const range = root['dependencies']?.[name]
    if (range !== version) expect(range, name).toContain(`^${Number.parseInt(String(version), 10)}.`)
  }
})
