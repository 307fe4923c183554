import { HearsayError } from '../errors.ts'

/** A piece of a word: in single quotes, in double quotes, after a backslash, bare; or what stands between words. */
const PIECE = /'([^']*)'|"((?:[^"\\$`]|\\[^\n])*)"|\\([^\n])|([^\s'"\\|&;<>()$`*?[{]+)|[ \t]+/y

/**
 * Splits a command line into the program and its arguments, as a shell would: at blanks, which quotes and backslashes
 * protect. Nothing is expanded. What only a shell could do (pipes, variables, patterns) is refused, so that no command
 * means something else here than there.
 * @throws HearsayError ERR_BAD_OPTION
 */
export function commandWords(text: string): readonly string[] {
  const line = text.trim()
  const words: string[] = []
  let word: string | undefined
  PIECE.lastIndex = 0
  while (PIECE.lastIndex < line.length) {
    const at = PIECE.lastIndex
    const [piece, single, double, escaped, bare] = PIECE.exec(line) ?? refuse(text, line.charAt(at))
    if (word === undefined && /^[~#]/.test(bare ?? '')) refuse(text, piece.charAt(0))
    const part = single ?? double?.replaceAll(/\\([$`"\\])/g, '$1') ?? escaped ?? bare
    if (part !== undefined) word = (word ?? '') + part
    else if (word !== undefined) words.push(word)
    if (part === undefined) word = undefined
  }
  if (word !== undefined) words.push(word)
  if (words.length === 0) throw new HearsayError('ERR_BAD_OPTION', 'the command is empty: name a program')
  if (/^\w+=/.test(words[0] as string)) refuse(text, '=')
  return words
}

function refuse(text: string, character: string): never {
  const isOpen = /['"\\]/.test(character)
  const why = isOpen ? `is not closed, or protects what only a shell reads` : 'is for a shell, and none reads this'
  const advice = "put it into a script, or write sh -c '…' yourself"
  throw new HearsayError('ERR_BAD_OPTION', `the command ${JSON.stringify(text)}: ${character} ${why}: ${advice}`)
}
