/** Formats a count with a noun that has a regular plural, such as "1 key" or "2 keys". */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}
