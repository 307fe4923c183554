import { readdirSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { builtScript, inProject } from '../support/project.ts'
import type { Check } from './check.ts'

/** The folders of checks. The folder decides which command runs a check's small size; see README.md. */
export const SUITES = ['simulation', 'loopback', 'interop', 'nightly'] as const

/** Where a check is. */
export interface CheckFile {
  readonly suite: (typeof SUITES)[number]
  readonly name: string
}

/** Lists every check, without loading any. */
export function listChecks(): CheckFile[] {
  return SUITES.flatMap((suite) =>
    readdirSync(inProject(`test/verify/${suite}`)).map((file) => ({ suite, name: file.replace(/\.ts$/, '') })),
  )
}

/** Loads the compiled check. */
export async function loadCheck({ suite, name }: CheckFile): Promise<Check> {
  const url = pathToFileURL(builtScript(`test/verify/${suite}/${name}.js`))
  const { check } = (await import(url.href)) as { check?: Check }
  if (check?.name !== name) throw new Error(`test/verify/${suite}/${name}.ts must export a check named "${name}"`)
  return check
}
