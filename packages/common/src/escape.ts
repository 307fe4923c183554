/**
 * Escapes untrusted text for display in a terminal. Control characters, bidirectional overrides and invalid UTF-8 bytes
 * (see utf8.ts) become `\u` escapes, so a member name cannot move the cursor or impersonate another name.
 */
export function escapeForTerminal(text: string): string {
  return text.replaceAll(UNSAFE, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

const UNSAFE = /[\p{Cc}\p{Cs}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu

/** Quotes a path for a shell command that a message suggests, unless the path needs no quotes. */
export function shellQuote(path: string): string {
  return /^[\w./@:+-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`
}
