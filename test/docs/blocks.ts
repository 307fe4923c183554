import { dirname } from 'node:path'

/** A fenced code block. CONTRIBUTING.md describes the marks. */
export interface Block {
  readonly page: string
  readonly line: number
  readonly language: string
  /** The text after the language, such as `run`, or an empty string. */
  readonly mark: string
  readonly code: string
  /** The contents of an HTML comment directly above the block, which defines the variables that it assumes. */
  readonly declarations: string
  /** The lines of the next block, if that is marked `text output`. */
  readonly output: readonly string[]
}

/** How a block is tested. */
export type Treatment = 'executed' | 'compared' | 'excerpt' | 'validated' | 'rendered' | 'untested'

/** A line of an `sh` block that takes too long for the test suites. The nightly check `lab-commands` runs these. */
export const SLOW_COMMAND: RegExp = /^hearsay-lab (?:study run|plan) /

const FENCE = /(?:<!--((?:(?!-->)[\s\S])*)-->\s*)?^( *)(`{3,}|~{3,})(\S*) ?(.*)\n([\s\S]*?)^\2\3$/dgm

const TREATMENTS: readonly (readonly [RegExp, Treatment])[] = [
  [/^(?:(?:ts|sh) run|(?:js|sh) quickstart|(?:ts|js) project)$/, 'executed'],
  [/^text output$/, 'compared'],
  [/^(?:ts|js)$/, 'excerpt'],
  [/^(?:sh|yaml|json)$/, 'validated'],
  [/^mermaid$/, 'rendered'],
  [/^(?:text sample|\w+ fragment)$/, 'untested'],
]

/** The folder to which a page's relative imports refer, if it is not the page's own. */
const IMPORT_FOLDERS: Readonly<Record<string, string>> = {
  'docs/lab.md': 'packages/lab/src/studies/flash-sale',
}

/** Returns the code blocks of a page. */
export function blocksOf(page: string, text: string): Block[] {
  const blocks = [...text.matchAll(FENCE)].map((match) => {
    const [, declarations = '', indent, , language = '', mark = '', body = ''] = match
    const line = text.slice(0, match.indices?.[2]?.[0]).split('\n').length
    return { page, line, language, mark, declarations, code: body.replaceAll(new RegExp(`^${indent}`, 'gm'), '') }
  })
  return blocks.map((block, i) => {
    const next = blocks[i + 1]
    return { ...block, output: next?.mark === 'output' ? next.code.trimEnd().split('\n') : [] }
  })
}

/** Returns how a block is tested, or undefined if its language and mark are not known. */
export function treatmentOf({ language, mark }: Block): Treatment | undefined {
  return TREATMENTS.find(([pattern]) => pattern.test(`${language} ${mark}`.trim()))?.[1]
}

/**
 * Returns an excerpt as a module for a folder in `node_modules/.cache`. The declarations go on the first line, where
 * the page has the fence, so that the line numbers match.
 */
export function moduleOf({ page, code, declarations }: Block): string {
  const program = `export {}; ${declarations.replaceAll('\n', ';')}\n${code}`
  return program.replaceAll(/from '(?=\.)/g, `from '../../../${IMPORT_FOLDERS[page] ?? dirname(page)}/`)
}
