import { randomInt, Rng } from 'hearsay-common'
import { RE2JS } from 're2js'
import { describe, expect, it } from 'vitest'
import { compileExpression } from './re2.ts'

const TOKENS =
  String.raw`a a b b A k s é É 😀 0 1 7 - - _ , : . ^ $ | | ( ( ) ) ) [ [ ] ] [^ * + ? *? { } {2} {0} {1,} {0,2} {2,1} {,2} {01}
  (?: (?i) (?i) (?i: (?-i) (?m) (?s) (?U) (?i-s: (?-) (? (?= (?P<n> (?<m> (?P< \ \. \- \] \\ \_ \n \t \a \e \é \d \D \s \S \w \W \b \B
  \A \z \Z \C \Q \E \0 \1 \12 \141 \x \x61 \x{1F600} \x{110000} \pL \PL \p{Lu} \p{^Ll} \P{^Greek} \p{Any} \p{Nope} \pX \p
  [:alpha:] [:^upper:] [:punct:] [:space:] [:nope:] [a-z] [b-a] [\d-a] [[:word:]]`.split(/\s+/)
const CHARS = Array.from('aaabbAkKsSéÉ😀λ017-_,:.]{}\\ \n\t\v\u212a\u017f')

/** Returns whether each text matches, or `'invalid'`. */
function outcome(compile: () => (text: string) => boolean, texts: readonly string[]): boolean[] | 'invalid' {
  try {
    return texts.map(compile())
  } catch {
    return 'invalid'
  }
}

describe('RE2 expressions', () => {
  it('accept and match the same as re2js, a port of the implementation in Go', () => {
    const rng = new Rng(1)
    const random = (): number => rng.next()
    const draw = (items: readonly string[], max: number): string =>
      Array.from({ length: randomInt(random, max + 1) }, () => items[randomInt(random, items.length)]).join('')
    let valid = 0
    for (let i = 0; i < 1500; i++) {
      const parts = [draw(TOKENS, 3), draw(TOKENS, 3), draw(TOKENS, 2)]
      const forms = [parts.join(''), `^(${parts[0]}|${parts[1]})${parts[2]}$`, `${parts[2]}[${parts[0]}]`]
      const expression = forms[i % forms.length] as string
      const texts = Array.from({ length: 30 }, () => draw(CHARS, 4))
      const expected = outcome(() => {
        const compiled = RE2JS.compile(expression)
        return (text) => compiled.test(text)
      }, texts)
      if (expected !== 'invalid') valid++
      expect([expression, texts, outcome(() => compileExpression(expression), texts)]).toEqual([
        expression,
        texts,
        expected,
      ])
    }
    expect(valid).toBeGreaterThan(400)
  })

  it('limit nested repetitions, however they are written', () => {
    expect(() => compileExpression('(a{100}){11}')).toThrow('invalid repeat count')
    expect(() => compileExpression('a{100}\\Q\\E{100}')).toThrow('invalid repeat count')
    expect(() => compileExpression(`(${'a?'.repeat(200)})\\Q\\E{200}`)).toThrow('limited to 1000 states')
    for (const count of ['999999999999', '0,999999999999', '9'.repeat(400)])
      expect(() => compileExpression(`a{0}(?i){${count}}`)).toThrow(/invalid repeat count|limited to 1000 states/)
  })
})
