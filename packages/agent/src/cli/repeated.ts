import { CliError, EXIT } from './exit-codes.ts'

/** Collects the values of an option that may be repeated. */
export function collect(value: string, before: readonly string[]): readonly string[] {
  return [...before, value]
}

/** Splits the values of --tag, or of another flag. @throws CliError for one without a key or without "=" */
export function tagPairs(texts: readonly string[], flag = '--tag'): [key: string, value: string][] {
  return texts.map((text) => {
    const equals = text.indexOf('=')
    if (equals < 1) throw new CliError(EXIT.usage, `${flag} "${text}" is not KEY=VALUE`)
    return [text.slice(0, equals), text.slice(equals + 1)]
  })
}
