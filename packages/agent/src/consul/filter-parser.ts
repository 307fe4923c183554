import { ConsulError } from './route.ts'

/** A comparison of a field. */
export interface Match {
  readonly type: 'match'
  readonly selector: readonly string[]
  readonly operator: 'equals' | 'contains' | 'matches' | 'empty'
  readonly isNegated: boolean
  readonly value: string
}

/** A parsed filter expression. */
export type Expression =
  | Match
  | { readonly type: 'not'; readonly operand: Expression }
  | { readonly type: 'and' | 'or'; readonly operands: readonly Expression[] }

const MAX_BYTES = 2048
const MAX_DEPTH = 32

const STRING = /"(?:[^"\\]|\\.)*"|`[^`]*`/.source
const NAME = /[A-Za-z][\w/-]*/.source
const SEGMENT = `\\.(?:${NAME}|\\d+)|\\[\\s*(?:${STRING})\\s*\\]`
const TOKEN = new RegExp(`\\s*([()]|[=!]=|${STRING}|-?\\d+(?:\\.\\d+)?|${NAME}(?:${SEGMENT})*)`, 'gy')
const SELECTOR_PART = new RegExp(`${STRING}|[\\w/-]+`, 'g')

/** Returns the error for an invalid filter. */
export function filterError(reason: string): ConsulError {
  return new ConsulError(400, `Failed to create boolean expression evaluator: ${reason}`)
}

/** Parses a filter in the syntax of HashiCorp's go-bexpr. @throws ConsulError 400 */
export function parseFilter(text: string): Expression {
  if (Buffer.byteLength(text) > MAX_BYTES) throw filterError(`the filter is longer than ${MAX_BYTES} bytes`)
  const matches = [...text.matchAll(TOKEN)]
  const rest = text.slice(matches.reduce((length, [match]) => length + match.length, 0)).trim()
  if (rest !== '') throw filterError(`unexpected ${JSON.stringify(rest)}`)
  return new Parser(matches.map(([, token = '']) => token)).parse()
}

class Parser {
  readonly #tokens: string[]

  constructor(tokens: string[]) {
    this.#tokens = tokens
  }

  parse(): Expression {
    const expression = this.#list('or', 0)
    if (this.#tokens.length > 0) throw this.#expected('"and", "or" or the end')
    return expression
  }

  #list(type: 'and' | 'or', depth: number): Expression {
    const operands: Expression[] = []
    do operands.push(type === 'or' ? this.#list('and', depth) : this.#operand(depth))
    while (this.#accept(type))
    return { type, operands }
  }

  #operand(depth: number): Expression {
    if (depth > MAX_DEPTH) throw filterError(`the filter is nested more than ${MAX_DEPTH} levels deep`)
    if (this.#accept('not')) return { type: 'not', operand: this.#operand(depth + 1) }
    if (!this.#accept('(')) return this.#match()
    const expression = this.#list('or', depth + 1)
    if (!this.#accept(')')) throw this.#expected('")"')
    return expression
  }

  #match(): Match {
    const left = this.#term()
    const match = (selector: string, operator: Match['operator'], isNegated: boolean, value: string): Match => {
      if (!/^[A-Za-z]/.test(selector)) throw filterError(`${selector} is not a selector`)
      const parts = (selector.match(SELECTOR_PART) ?? []).map(unquote)
      return { type: 'match', selector: parts, operator, isNegated, value: unquote(value) }
    }
    if (this.#accept('==')) return match(left, 'equals', false, this.#term())
    if (this.#accept('!=')) return match(left, 'equals', true, this.#term())
    const isEmptyTest = this.#accept('is')
    const isNegated = this.#accept('not')
    if (isEmptyTest) {
      if (this.#accept('empty')) return match(left, 'empty', isNegated, '')
      throw this.#expected('"empty"')
    }
    if (this.#accept('in')) return match(this.#term(), 'contains', isNegated, left)
    if (this.#accept('contains')) return match(left, 'contains', isNegated, this.#term())
    if (this.#accept('matches')) return match(left, 'matches', isNegated, this.#term())
    throw this.#expected('"==", "!=", "in", "contains", "matches" or "is"')
  }

  #term(): string {
    if (!/^[\w"`-]/.test(this.#tokens[0] ?? '')) throw this.#expected('a selector or a value')
    return this.#tokens.shift() ?? ''
  }

  #accept(token: string): boolean {
    return this.#tokens[0] === token && this.#tokens.shift() !== undefined
  }

  #expected(what: string): ConsulError {
    return filterError(`expected ${what}, but found ${this.#tokens[0] ?? 'the end'}`)
  }
}

function unquote(token: string): string {
  if (token.startsWith('`')) return token.slice(1, -1)
  try {
    return token.startsWith('"') ? (JSON.parse(token) as string) : token
  } catch {
    throw filterError(`${token} has an invalid escape; use backquotes for text with backslashes`)
  }
}
