/** Counts and lists, as messages word them. */
import { escapeForTerminal } from './escape.ts'

/** Formats a count with a noun that has a regular plural, such as "1 key" or "2 keys". */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** Lists the first few names, escaped for a terminal, and counts the rest: "a, b, c and 4 more". */
export function listNames(names: readonly string[], limit = 5): string {
  const listed = escapeForTerminal(names.slice(0, limit).join(', '))
  return names.length > limit ? `${listed} and ${names.length - limit} more` : listed
}
