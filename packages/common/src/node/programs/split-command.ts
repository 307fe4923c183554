import { badOption } from '../../errors.ts'

/** Matches one token: single-quoted, double-quoted, backslash-escaped or bare text, or the whitespace between words. */
const TOKEN = /'([^']*)'|"((?:[^"\\$`]|\\[^\n])*)"|\\([^\n])|([^\s'"\\|&;<>()$`*?[{]+)|[ \t]+/y

/**
 * Splits a command line into a program and its arguments, following the shell's quoting rules. Nothing is expanded.
 * Shell-only syntax (pipes, variables, globs) is rejected, so an accepted command means the same as it would in a
 * shell.
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 */
export function splitCommand(text: string): readonly string[] {
  const line = text.trim()
  const words: string[] = []
  let word: string | undefined
  TOKEN.lastIndex = 0
  while (TOKEN.lastIndex < line.length) {
    const at = TOKEN.lastIndex
    const [token, single, double, escaped, bare] = TOKEN.exec(line) ?? reject(text, line.charAt(at))
    if (word === undefined && /^[~#]/.test(bare ?? '')) reject(text, token.charAt(0))
    const part = single ?? double?.replaceAll(/\\([$`"\\])/g, '$1') ?? escaped ?? bare
    if (part !== undefined) word = (word ?? '') + part
    else if (word !== undefined) words.push(word)
    if (part === undefined) word = undefined
  }
  if (word !== undefined) words.push(word)
  if (words.length === 0) throw badOption('the command is empty: name a program')
  if (/^\w+=/.test(words[0] as string)) reject(text, '=')
  return words
}

function reject(text: string, character: string): never {
  const isQuote = /['"\\]/.test(character)
  const reason = isQuote ? 'is unterminated or quotes shell syntax' : 'requires a shell, but commands run without one'
  const advice = "put the command in a script, or wrap it in sh -c '…'"
  const [program] = /^[^\s=]*/.exec(text.trim()) ?? [] // the arguments may contain secrets
  throw badOption(`the command "${program} …": ${character} ${reason}: ${advice}`)
}
