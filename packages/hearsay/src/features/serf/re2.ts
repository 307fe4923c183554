/**
 * Regular expressions in the RE2 syntax, which Serf and Consul use for filters. `RegExp` backtracks, so a malicious
 * expression from the network could block the process. This module matches in linear time instead (Thompson, 1968; Cox,
 * "Regular Expression Matching Can Be Simple And Fast", 2007). Unlike a library, it can count its work and stop.
 */
import { ExpressionBudget } from './expression-budget.ts'

/** Tests one code point. */
type CharSet = (char: string) => boolean
/**
 * Tests a position in the text, given the characters before and after it. `before` is `''` at the start of the text,
 * and `after` is `''` at the end.
 */
type Assertion = (before: string, after: string) => boolean

/**
 * A state of the automaton. If the state's condition holds, the automaton moves to all states in `next`. The accepting
 * state has no `next`.
 */
interface State {
  readonly next: State[]
  readonly consumes: CharSet | undefined
  readonly asserts: Assertion | undefined
  /** The number of the last search step that reached this state. */
  step: number
}

/** A parsed part of an expression. */
interface Term {
  /** An upper bound on this term's states. It is never 0, so it also bounds the work of `build`. */
  readonly size: number
  /** The product of the nested repetition counts in this term. For `(a{2}){3}`, it is 6. */
  readonly copies: number
  /**
   * Creates the automaton states for this expression, and returns the first one. Once the expression has matched, the
   * automaton moves to `next`.
   */
  build(next: State): State
}

/** RE2's limit on a repetition count, and on the product of nested repetition counts. */
const MAX_COPIES = 1000
/** The cost of the operations that `RegExp` does for this module, in steps. */
const STEPS = { testClass: 4, compileClass: 1000, compileUnicodeClass: 50_000 } as const
const CONTROL_ESCAPES: Readonly<Record<string, string>> = { a: '\x07', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }
/** The ranges of the POSIX classes, and of `\d`, `\s` and `\w`. */
const ASCII_CLASSES = new Map([
  ['[:alnum:]', '0-9A-Za-z'],
  ['[:alpha:]', 'A-Za-z'],
  ['[:ascii:]', '\\0-\\x7f'],
  ['[:blank:]', '\\t '],
  ['[:cntrl:]', '\\0-\\x1f\\x7f'],
  ['[:digit:]', '0-9'],
  ['[:graph:]', '!-~'],
  ['[:lower:]', 'a-z'],
  ['[:print:]', ' -~'],
  ['[:punct:]', '!-/:-@[-`{-~'],
  ['[:space:]', '\\t-\\r '],
  ['[:upper:]', 'A-Z'],
  ['[:word:]', '\\w'],
  ['[:xdigit:]', '0-9A-Fa-f'],
  ['d', '0-9'],
  ['s', '\\t\\n\\f\\r '],
  ['w', '\\w'],
])

/**
 * Compiles a regular expression. The returned function tests whether the expression matches anywhere in a text.
 *
 * @param budget - Pays for the compilation, and for every call of the returned function. Default: a new budget.
 * @throws {SyntaxError} If the expression is invalid.
 * @throws {RangeError} If the budget is used up. The returned function throws it too.
 * @example
 * compileExpression('^web-')('web-1') // true
 */
export function compileExpression(
  expression: string,
  budget: ExpressionBudget = new ExpressionBudget(),
): (text: string) => boolean {
  const start = new Parser(expression, budget).parse().build(newState([]))
  let step = 0
  return (text) => {
    let reached: State[] = []
    let before = ''
    budget.spend(text.length)
    for (const after of [...Array.from(text), '']) {
      const pending = reached
      pending.push(start)
      reached = []
      step++
      for (let state = pending.pop(); state !== undefined; state = pending.pop()) {
        budget.spend(1)
        if (state.step === step) continue
        state.step = step
        if (state.next.length === 0) return true
        const { consumes, asserts } = state
        const holds = consumes ? after !== '' && consumes(after) : (asserts?.(before, after) ?? true)
        if (holds) for (const next of state.next) (consumes ? reached : pending).push(next)
      }
      before = after
    }
    return false
  }
}

/** A recursive descent parser for https://github.com/google/re2/wiki/Syntax. */
class Parser {
  readonly #source: string
  readonly #budget: ExpressionBudget
  readonly #groupNames = new Set<string>()
  #position = 0
  /** The active flags: any of `i`, `m`, `s` and `U`. */
  #flags = ''

  constructor(source: string, budget: ExpressionBudget) {
    this.#budget = budget
    this.#source = source
  }

  parse(): Term {
    const reserved = this.#source.length + 1 // limits the parser's own work
    this.#budget.addStates(reserved)
    const term = this.#alternatives()
    if (this.#position < this.#source.length) this.#fail('unexpected )')
    this.#budget.addStates(Math.max(0, term.size - 1 - reserved))
    return term
  }

  #alternatives(): Term {
    const terms = [this.#sequence()]
    while (this.#take(/\|/y)) terms.push(this.#sequence())
    return combine(terms, (next) => newState(terms.map((term) => term.build(next))))
  }

  #sequence(): Term {
    const terms: Term[] = []
    while (!this.#take(/(?=[|)])|$/y)) {
      const bounds = this.#repetition()
      if (bounds === undefined) terms.push(...this.#atoms())
      else {
        if (bounds[0] > MAX_COPIES) this.#fail('invalid repeat count')
        const term = repeat(terms.pop() ?? this.#fail('missing argument to repetition operator'), ...bounds)
        if (term.copies > MAX_COPIES) this.#fail('invalid repeat count (use fewer repetitions)')
        if (this.#repetition() !== undefined) this.#fail('invalid nested repetition operator')
        terms.push(term)
      }
    }
    return combine(terms, (next) => terms.reduceRight((state, term) => term.build(state), next))
  }

  /** Parses a repetition. Laziness is ignored, because lazy and greedy repetitions match the same texts. */
  #repetition(): [min: number, max: number] | undefined {
    const match = this.#take(/(?:([*+?])|\{(0|[1-9]\d*)(?:,(0|[1-9]\d*|))?\})\??/y)
    if (match === undefined) return undefined
    const [, operator, min, max = min] = match
    if (operator !== undefined) return [operator === '+' ? 1 : 0, operator === '?' ? 1 : Number.POSITIVE_INFINITY]
    if (max === '') return [Number(min), Number.POSITIVE_INFINITY]
    return Number(min) <= Number(max) ? [Number(min), Number(max)] : this.#fail('invalid repeat count')
  }

  /**
   * Parses the next atom, such as a character or a group. `(?i)` yields no terms, and `\Q…\E` yields one per character.
   */
  #atoms(): Term[] {
    if (this.#take(/\(/y)) return this.#group()
    const quoted = this.#take(/\\Q(.*?)(?:\\E|$)/sy)?.[1]
    if (quoted !== undefined) return Array.from(quoted).map((char) => single({ consumes: this.#literal(char) }))
    const anchor = this.#take(/[$^]|\\[AbBz]/y)?.[0]
    if (anchor !== undefined) return [single({ asserts: assertion(anchor, this.#flags.includes('m')) })]
    if (this.#take(/\[/y)) return [single({ consumes: this.#bracketClass() })]
    if (this.#take(/\./y))
      return [single({ consumes: this.#flags.includes('s') ? () => true : (char) => char !== '\n' })]
    return [single({ consumes: this.#escapedClass() ?? this.#literal(this.#char()) })]
  }

  #group(): Term[] {
    const outerFlags = this.#flags
    const name = this.#take(/\?P?<(\w+)>/y)?.[1]
    if (name !== undefined) {
      if (this.#groupNames.has(name)) this.#fail('duplicate capture group name')
      this.#groupNames.add(name)
    } else if (this.#take(/\?/y)) {
      const [, set = '', cleared = '', end] =
        this.#take(/([imsU]*)(?:-([imsU]+))?([:)])/y) ?? this.#fail('invalid or unsupported Perl syntax')
      this.#flags = [...new Set(outerFlags + set)].filter((flag) => !cleared.includes(flag)).join('')
      if (end === ')') return []
    }
    const term = this.#alternatives()
    if (!this.#take(/\)/y)) this.#fail('missing closing )')
    this.#flags = outerFlags
    return [term]
  }

  #bracketClass(): CharSet {
    const isNegated = this.#take(/\^/y) !== undefined
    const sets: CharSet[] = []
    let ranges = ''
    do {
      if (this.#take(/$/y)) this.#fail('missing closing ]')
      const set = this.#posixClass() ?? this.#escapedClass()
      if (set === undefined) ranges += this.#range()
      else sets.push(set)
    } while (!this.#take(/\]/y))
    sets.push(this.#charSet(ranges))
    return memoize((char) => sets.some((set) => set(char)) !== isNegated)
  }

  #range(): string {
    const first = this.#char()
    const last = this.#take(/-(?=[^\]])/y) ? this.#char() : first
    if (codePoint(last) < codePoint(first)) this.#fail('invalid character class range')
    if (this.#flags.includes('i') && codePoint(last) - codePoint(first) > 0xff)
      this.#budget.spend(STEPS.compileUnicodeClass) // case folding visits the whole range
    return `${escaped(first)}-${escaped(last)}`
  }

  #posixClass(): CharSet | undefined {
    const match = this.#take(/\[:(\^?)(.*?):\]/sy)
    if (match === undefined) return undefined
    const ranges = ASCII_CLASSES.get(`[:${match[2]}:]`) ?? this.#fail('invalid character class range')
    return this.#charSet(ranges, match[1] === '^')
  }

  /** Parses a class such as `\d`, `\pL` or `\P{Greek}`. */
  #escapedClass(): CharSet | undefined {
    const letter = this.#take(/\\([dsw])/iy)?.[1]
    if (letter !== undefined) return this.#charSet(ASCII_CLASSES.get(letter.toLowerCase()) ?? '', letter < 'a')
    const match = this.#take(/\\(p)(?:(\w)|\{(\^?)(\w+)\})/iy)
    if (match === undefined) return undefined
    const [, p, short, caret, name = short] = match
    const property = name === 'Any' ? name : `${/^[CLMNPSZ].?$/.test(name ?? '') ? 'gc' : 'sc'}=${name}`
    this.#budget.spend(STEPS.compileUnicodeClass)
    try {
      return this.#charSet(`\\p{${property}}`, (p === 'P') !== (caret === '^'))
    } catch (error) {
      if (error instanceof RangeError) throw error
      return this.#fail('invalid character class range')
    }
  }

  /** Parses a character, which may be escaped. */
  #char(): string {
    const match = this.#take(
      /([^\\])|\\(?:([\0-/:-@[-`{-\x7f])|([afnrtv])|(0[0-7]{0,2}|[1-7][0-7]{1,2})|x([\da-fA-F]{2})|x\{([\da-fA-F]+)\})/uy,
    )
    const [, plain, punctuation, control = '', octal, byte, hex = byte] = match ?? []
    const code = octal === undefined ? Number.parseInt(hex ?? '', 16) : Number.parseInt(octal, 8)
    if (code <= 0x10ffff) return String.fromCodePoint(code)
    return plain ?? punctuation ?? CONTROL_ESCAPES[control] ?? this.#fail('invalid escape sequence')
  }

  #literal(char: string): CharSet {
    return this.#flags.includes('i') ? this.#charSet(escaped(char)) : (other) => other === char
  }

  /** @param ranges - The text between the brackets of a JavaScript character class. */
  #charSet(ranges: string, isNegated = false): CharSet {
    this.#budget.spend(STEPS.compileClass)
    const pattern = new RegExp(`[${ranges}]`, this.#flags.includes('i') ? 'iu' : 'u')
    return memoize((char) => {
      this.#budget.spend(STEPS.testClass)
      return pattern.test(char) !== isNegated
    })
  }

  /** Consumes the match of a sticky pattern, if there is one. */
  #take(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.#position
    const match = pattern.exec(this.#source) ?? undefined
    if (match !== undefined) this.#position = pattern.lastIndex
    return match
  }

  #fail(problem: string): never {
    throw new SyntaxError(`error parsing regexp: ${problem}: \`${this.#source}\``)
  }
}

function newState(next: State[], consumes?: CharSet, asserts?: Assertion): State {
  return { next, consumes, asserts, step: 0 }
}

function single({ consumes, asserts }: { consumes?: CharSet; asserts?: Assertion }): Term {
  return { size: 1, copies: 1, build: (next) => newState([next], consumes, asserts) }
}

function combine(terms: readonly Term[], build: Term['build']): Term {
  const size = terms.reduce((sum, term) => sum + term.size, 1)
  return { size, copies: terms.reduce((max, term) => Math.max(max, term.copies), 1), build }
}

function repeat(term: Term, min: number, max: number): Term {
  const isUnbounded = max === Number.POSITIVE_INFINITY
  const count = isUnbounded ? Math.max(1, min) : max
  const build = (next: State): State => {
    let first = next
    if (isUnbounded) {
      const loop = newState([next])
      const body = term.build(loop)
      loop.next.push(body)
      first = min === 0 ? loop : body
    } else for (let i = min; i < max; i++) first = newState([term.build(first), next])
    for (let i = isUnbounded ? 1 : 0; i < min; i++) first = term.build(first)
    return first
  }
  const size = Math.max(term.size + 1, count * term.size + (isUnbounded ? 1 : max - min))
  return { size, copies: count * term.copies, build }
}

const isWordBefore = memoize((char) => /\w/.test(char))
const isWordAfter = memoize((char) => /\w/.test(char))

function assertion(anchor: string, isMultiline: boolean): Assertion {
  if (anchor === '\\b' || anchor === '\\B')
    return (before, after) => (isWordBefore(before) !== isWordAfter(after)) === (anchor === '\\b')
  const boundaries = isMultiline && anchor.length === 1 ? ['', '\n'] : ['']
  return (before, after) => boundaries.includes(anchor === '^' || anchor === '\\A' ? before : after)
}

/**
 * Makes a character class remember its last result. This helps with a repetition such as `[a-z]{9}`, which tests the
 * same character many times in a row.
 */
function memoize(set: CharSet): CharSet {
  let last = ''
  let isMember = false
  return (char) => {
    if (char !== last) isMember = set(char)
    last = char
    return isMember
  }
}

function codePoint(char: string): number {
  return char.codePointAt(0) ?? 0
}

function escaped(char: string): string {
  return `\\u{${codePoint(char).toString(16)}}`
}
