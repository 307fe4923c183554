import { CliError, EXIT } from './exit-codes.ts'

/** Collects the values of a repeatable option. */
export function collect(value: string, previous: readonly string[] = []): readonly string[] {
  return [...previous, value]
}

/** Parses `KEY=VALUE` flag values. @throws {CliError} If a value has no key or no "=". */
export function tagPairs(texts: readonly string[], flag = '--tag'): [key: string, value: string][] {
  return texts.map((text) => {
    const equals = text.indexOf('=')
    if (equals < 1) throw new CliError(EXIT.usage, `${flag} "${text}" is not KEY=VALUE`)
    return [text.slice(0, equals), text.slice(equals + 1)]
  })
}
