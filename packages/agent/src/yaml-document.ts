import { MAX_FILE_NESTING, NESTED_TOO_DEEPLY } from 'hearsay-common'
import { type Document, isAlias, isCollection, isMap, isPair, isScalar, LineCounter, parseDocument } from 'yaml'

/** A parsed YAML file. */
export interface YamlFile {
  readonly document: Document
  /** Returns `PATH:LINE` for an offset in the text. */
  readonly lineAt: (offset: number) => string
}

/**
 * Parses a user's YAML file. It rejects a repeated key, a circular value, and a nesting that would overflow the stack.
 * @param toError - Creates the error to throw from a location, `PATH:LINE`, and a problem.
 */
export function parseYaml(text: string, path: string, toError: (where: string, problem: string) => Error): YamlFile {
  const lines = new LineCounter()
  const lineAt = (offset: number): string => `${path}:${lines.linePos(offset).line}`
  // The parser's own check for repeated keys takes quadratic time.
  const options = { lineCounter: lines, prettyErrors: false, uniqueKeys: false }
  // YAML ends a line at a lone carriage return too, but the parser would take the whole file for its first comment.
  const document = parseDocument(text.replaceAll(/\r(?!\n)/g, '\n'), options)
  const error = document.errors.find(({ code }) => code === 'RESOURCE_EXHAUSTION') ?? document.errors[0]
  if (error?.code === 'RESOURCE_EXHAUSTION') throw toError(lineAt(error.pos[0]), NESTED_TOO_DEEPLY)
  if (error?.code === 'MULTIPLE_DOCS') throw toError(lineAt(error.pos[0]), 'a file must hold only one YAML document')
  if (error !== undefined) throw toError(lineAt(error.pos[0]), error.message)
  const openAnchors = new Set<string | undefined>()
  const check = (node: unknown, depth: number): void => {
    if (isAlias(node) && openAnchors.has(node.source))
      throw toError(lineAt(node.range?.[0] ?? 0), `the alias *${node.source} is inside the value that it refers to`)
    if (!isCollection(node)) return
    openAnchors.add(node.anchor)
    if (depth > MAX_FILE_NESTING) throw toError(lineAt(node.range?.[0] ?? 0), NESTED_TOO_DEEPLY)
    const names = new Set<string>()
    for (const item of node.items) {
      for (const child of isPair(item) ? [item.key, item.value] : [item]) check(child, depth + 1)
      if (!isMap(node) || !isPair(item) || !isScalar(item.key)) continue
      const name = String(item.key.value)
      if (names.has(name)) throw toError(lineAt(item.key.range?.[0] ?? 0), `the key "${name}" is repeated`)
      names.add(name)
    }
    openAnchors.delete(node.anchor)
  }
  check(document.contents, 1)
  return { document, lineAt }
}
