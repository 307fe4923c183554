import { MAX_FILE_NESTING, NESTED_TOO_DEEPLY } from 'hearsay-common'
import { ConfigError } from 'hearsay-common/settings'
import { printParseErrorCode, visit } from 'jsonc-parser'
import type { ConfigNode } from '../config-node.ts'

/** Advice by the text at which the parser stopped. An error never quotes that text, which could be a secret. */
const ADVICE: readonly [RegExp, string][] = [
  [/^(?:\/[/*]|#)/, 'JSON has no comments, unlike YAML and HCL'],
  [/^['‘’“”„]/, 'JSON needs plain double quotes'],
  [/^[^\S\t\n\r ]/, 'replace the non-breaking space with a plain one'],
]

/**
 * Parses strict JSON. Unlike `JSON.parse()`, it keeps line numbers and rejects a repeated key.
 * @param originOf - Returns the location of a line, counted from 1.
 * @throws {ConfigError}
 */
export function readJson(text: string, originOf: (line: number) => string): ConfigNode {
  const root: ConfigNode[] = []
  const open: (ConfigNode[] | Map<string, ConfigNode>)[] = [root]
  let key = { name: '', origin: '' }
  const add = (value: ConfigNode['value'], line: number, written?: string): void => {
    const parent = open.at(-1)
    if (parent instanceof Map) parent.set(key.name, { value, text: written, origin: key.origin })
    else parent?.push({ value, text: written, origin: originOf(line + 1) })
  }
  const begin = (value: (typeof open)[number], line: number): void => {
    add(value, line)
    if (open.push(value) > MAX_FILE_NESTING + 1) throw new ConfigError(originOf(line + 1), NESTED_TOO_DEEPLY)
  }
  visit(
    text,
    {
      onObjectBegin: (_offset, _length, line) => begin(new Map(), line),
      onArrayBegin: (_offset, _length, line) => begin([], line),
      onObjectEnd: () => void open.pop(),
      onArrayEnd: () => void open.pop(),
      onObjectProperty(name, _offset, _length, line) {
        key = { name, origin: originOf(line + 1) }
        if ((open.at(-1) as Map<string, ConfigNode>).has(name))
          throw new ConfigError(key.origin, `the key "${name}" is repeated`)
      },
      onLiteralValue: (value: ConfigNode['value'], offset, length, line) =>
        add(value, line, typeof value === 'string' ? undefined : text.slice(offset, offset + length)),
      onError(code, offset, _length, line, column) {
        const rest = text.slice(offset)
        const isTrailingComma = /^[\]}]/.test(rest) && text.slice(0, offset).trimEnd().endsWith(',')
        const problem = isTrailingComma
          ? 'remove the comma after the last item'
          : (ADVICE.find(([pattern]) => pattern.test(rest))?.[1] ??
            printParseErrorCode(code)
              .replaceAll(/\B[A-Z]/g, ' $&')
              .toLowerCase())
        throw new ConfigError(originOf(line + 1), `invalid JSON in column ${column + 1}: ${problem}`)
      },
    },
    { disallowComments: true, allowEmptyContent: true },
  )
  return root[0] ?? { value: null, origin: originOf(1) }
}
