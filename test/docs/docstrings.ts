import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { inProject } from '../support/project.ts'

/** An `@example` block of a docstring. */
export interface DocstringExample {
  /** The line number of the `@example` tag. */
  readonly line: number
  readonly code: string
}

/** An exported declaration. */
export interface ExportedName {
  /** The declaration's keyword, such as `class`, `function` or `const`. */
  readonly kind: string
  /** Whether the name can be imported only as a type. */
  readonly isTypeOnly: boolean
  readonly isLayer: boolean
  readonly hasExample: boolean
}

const DOCSTRING = /\/\*\*(?:(?!\*\/)[\s\S])*\*\//g
const DECLARATION = new RegExp(
  String.raw`^(${DOCSTRING.source}\n)?export (?:abstract |async )?(class|function|const|interface|type)\*? (\w+)([^{=]*)`,
  'gm',
)
const IMPORTED_TYPES = /^export type \{([^}]*)\}$/gm
const RE_EXPORT = /^export (type )?(?:\*|\{([^}]*)\}) from '(\.[^']+|hearsay-common[^']*)'/gm

/** Returns the `@example` blocks of a source file. A block ends at the next tag or at the end of its docstring. */
export function examplesIn(source: string): DocstringExample[] {
  return [...source.matchAll(DOCSTRING)].flatMap(({ 0: docstring, index }) =>
    [...docstring.matchAll(/@example\b([\s\S]*?)(?=\n\s*\* @|\*\/$)/g)].map((match) => ({
      line: source.slice(0, index + match.index).split('\n').length,
      code: (match[1] as string).replaceAll(/^ *\* ?/gm, '').trim(),
    })),
  )
}

/**
 * Returns the exports of a module by name, following re-exports. It matches patterns in the formatted source,
 * because the compiler has no JavaScript API.
 *
 * @throws {Error} If the declaration of a re-exported name cannot be found.
 */
export function exportsOf(file: string): Map<string, ExportedName> {
  const source = readFileSync(file, 'utf8')
  const exported = declarationsIn(source)
  for (const [, typeKeyword, list, path] of source.matchAll(RE_EXPORT)) {
    const available = exportsOf(
      path?.startsWith('.')
        ? resolve(dirname(file), path)
        : inProject(`packages/common/src${path?.slice('hearsay-common'.length)}/index.ts`),
    )
    for (const item of list?.match(/\w[\w ]*/g) ?? available.keys()) {
      const [, modifier, name = '', alias = name] = /^(type )?(\w+)(?: as (\w+))?/.exec(item) ?? []
      const found = available.get(name)
      if (found === undefined) throw new Error(`${file} exports ${name}, but its declaration was not found in ${path}`)
      exported.set(alias, { ...found, isTypeOnly: found.isTypeOnly || (typeKeyword ?? modifier) !== undefined })
    }
  }
  return exported
}

function declarationsIn(source: string): Map<string, ExportedName> {
  const declared = new Map<string, ExportedName>()
  for (const [, docstring = '', kind = '', name = '', heritage = ''] of source.matchAll(DECLARATION)) {
    if (declared.has(name)) continue // an overload
    declared.set(name, {
      kind,
      isTypeOnly: kind === 'interface' || kind === 'type',
      isLayer: /\bimplements\b.*\bLayer\b/s.test(heritage),
      hasExample: docstring.includes('@example'),
    })
  }
  for (const [, list] of source.matchAll(IMPORTED_TYPES)) {
    for (const name of list?.match(/\w+/g) ?? []) {
      declared.set(name, { kind: 'type', isTypeOnly: true, isLayer: false, hasExample: false })
    }
  }
  return declared
}
