import { existsSync } from 'node:fs'
import { expect, it } from 'vitest'
import { inProject } from '../../test/support/project.ts'

const path: string = './gate.mjs'
const { ALWAYS } = (await import(path)) as { ALWAYS: string[] }

// vitest ignores a path that matches no file, so a renamed test would silently leave the gate.
it('names only files that exist', () => {
  expect(ALWAYS.filter((file) => !existsSync(inProject(file)))).toEqual([])
})
