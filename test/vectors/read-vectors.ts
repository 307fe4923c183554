import { readFileSync } from 'node:fs'
import { inProject } from '../support/project.ts'

/** Reads a file of recorded vectors. `T` is the shape described in the README.md next to that file. */
export function readVectors<T>(path: string): T {
  return JSON.parse(readFileSync(inProject(`test/vectors/${path}`), 'utf8')) as T
}
