import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { FLEXIBLE_VERSIONS } from '../parity/hosts.ts'
import { inProject } from '../support/project.ts'

interface Manifest {
  readonly peerDependencies?: Record<string, string>
}

const read = (path: string): unknown => JSON.parse(readFileSync(inProject(path), 'utf8'))
const peers = readdirSync(inProject('packages'))
  .flatMap((folder) => Object.entries((read(`packages/${folder}/package.json`) as Manifest).peerDependencies ?? {}))
  .filter(([name]) => name !== 'hearsay')
const { packages } = read('package-lock.json') as { packages: Record<string, { name?: string; version?: string }> }
const tested = [
  ...Object.entries(packages).map(([path, one]) => `${one.name ?? path.replace('node_modules/', '')} ${one.version}`),
  ...FLEXIBLE_VERSIONS.map((version) => `rate-limiter-flexible ${version}`),
]

/** Returns the majors of `^1.2.0 || ^2.0.0` or of `>=1.2.0 <3`. Any other range, such as `*`, has none. */
function majorsOf(range: string): number[] {
  const [, first, end] = /^>=(\d+)\.\d+\.\d+ <(\d+)$/.exec(range) ?? []
  if (first !== undefined) return Array.from({ length: Number(end) - Number(first) }, (_, i) => Number(first) + i)
  const majors = range.split(' || ').map((part) => Number(/^\^(\d+)\.\d+\.\d+$/.exec(part)?.[1]))
  return majors.some(Number.isNaN) ? [] : majors
}

it.each(peers)('admits only majors of %s that are installed for the tests: %s', (name, range) => {
  const majors = majorsOf(range).map((major) => `${name} ${major}`)
  expect(majors).not.toEqual([])
  expect(majors.filter((major) => !tested.some((one) => one.startsWith(`${major}.`)))).toEqual([])
})
