import { execFileSync } from 'node:child_process'
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { commandWords } from './command-words.ts'

/** The words that a real shell makes of a text. */
function shellWords(text: string): string[] {
  const printed = execFileSync('/bin/sh', ['-c', `printf '%s\\0' ${text}`], { encoding: 'utf8' })
  return printed.split('\0').slice(0, -1)
}

describe('a command line', () => {
  it('is split at blanks that nothing protects', () => {
    for (const [text, words] of [
      ['  notify --now  web-1 ', ['notify', '--now', 'web-1']],
      [`notify 'a  b' "c d" e\\ f`, ['notify', 'a  b', 'c d', 'e f']],
      [`notify "" a''b --x="1 2" 'it'"'"s`, ['notify', '', 'ab', '--x=1 2', "it's"]],
      ['notify "\\$HOME \\"x\\" \\n"', ['notify', '$HOME "x" \\n']],
      [`sh -c 'uptime | cut -c 1-9'`, ['sh', '-c', 'uptime | cut -c 1-9']],
    ] as const)
      expect(commandWords(text)).toEqual(words)
  })

  it('that only a shell understands is refused, with what to do', () => {
    for (const text of ['uptime | wc', 'a; b', 'a > b', 'a $HOME', 'a `b`', 'ls *.ts', 'a &', '~/a', 'a # b'])
      expect(() => commandWords(text)).toThrow(/is for a shell, .*put it into a script/)
    expect(() => commandWords('LEVEL=1 notify')).toThrow('= is for a shell')
    for (const text of ['a "b', 'a "$b"', 'a \\']) expect(() => commandWords(text)).toThrow('is not closed, or')
    expect(() => commandWords('a\nb')).toThrow('is for a shell')
    expect(() => commandWords('  ')).toThrow('the command is empty')
  })

  it('means what it means to a shell, or is refused', () => {
    const character = fc.constantFrom(...`ab '"\\ $*|=~#{[]-!%^,é\n`.split(''))
    const line = fc.array(character, { maxLength: 12 }).map((characters) => `x ${characters.join('')}`)
    let accepted = 0
    fc.assert(
      fc.property(line, (text) => {
        let words: readonly string[]
        try {
          words = commandWords(text)
        } catch {
          return
        }
        accepted++
        expect(words).toEqual(shellWords(text))
      }),
      { numRuns: 150 },
    )
    expect(accepted).toBeGreaterThan(10)
  })
})
