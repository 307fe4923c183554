import { setImmediate as nextTurn } from 'node:timers/promises'
import { type Expression, filterError, type Match, parseFilter } from './filter-parser.ts'
import { ConsulError, type ConsulRequest } from './route.ts'

/**
 * The fields that a filter can select, written as an example of an item. A list has one element, and a map has the
 * single key `*`: `{ ID: '', Port: 0, Tags: [''], Meta: { '*': '' } }`.
 */
export type FilterShape = string | number | boolean | readonly FilterShape[] | { readonly [field: string]: FilterShape }

/** Returns the items that match. @throws ConsulError 429 if that takes too long. */
export type Filter = <T>(items: readonly T[]) => Promise<readonly T[]>

type Predicate = (value: unknown) => boolean

/** RE2 runs in time proportional to the size of its program, which is limited for all patterns of a filter together. */
const MAX_REGEX_INSTRUCTIONS = 500
const SLICE_MS = 5
const MAX_EVALUATION_MS = 2000

/** Returns the items that match the request's `?filter`. @throws ConsulError 400 for an invalid filter. */
export async function applyFilter<T>(
  request: Pick<ConsulRequest, 'query'>,
  items: readonly T[],
  shape: FilterShape,
): Promise<readonly T[]> {
  const text = request.query.get('filter')
  return text ? (await compileFilter(text, shape))(items) : items
}

/** Compiles a filter expression. @throws ConsulError 400 if it is invalid. */
export async function compileFilter(text: string, shape: FilterShape): Promise<Filter> {
  const expression = parseFilter(text)
  const re2 = text.includes('matches') ? (await import('re2js')).RE2JS : undefined
  let instructions = 0
  const test = compile(expression, shape, (pattern) => {
    let regex: ReturnType<NonNullable<typeof re2>['compile']> | undefined
    try {
      regex = re2?.compile(pattern)
    } catch (error) {
      throw filterError(`Failed to compile regular expression ${JSON.stringify(pattern)}: ${(error as Error).message}`)
    }
    instructions += regex?.programSize() ?? 0
    if (instructions > MAX_REGEX_INSTRUCTIONS) throw filterError('the regular expressions are too large')
    return (value) => regex?.test(String(value)) === true
  })
  return (items) => select(items, test)
}

/** Filters in slices, so that the agent keeps answering probes. */
async function select<T>(items: readonly T[], test: Predicate): Promise<T[]> {
  const selected: T[] = []
  let [sliceStart, spentMs] = [performance.now(), 0]
  for (const item of items) {
    if (test(item)) selected.push(item)
    const ms = performance.now() - sliceStart
    if (ms < SLICE_MS) continue
    if ((spentMs += ms) > MAX_EVALUATION_MS) throw new ConsulError(429, 'The filter takes too long: simplify it')
    await nextTurn()
    sliceStart = performance.now()
  }
  return selected
}

function compile(expression: Expression, shape: FilterShape, regex: (pattern: string) => Predicate): Predicate {
  if (expression.type === 'match') return compileMatch(expression, 0, shape, regex)
  if (expression.type === 'not') {
    const test = compile(expression.operand, shape, regex)
    return (item) => !test(item)
  }
  const tests = expression.operands.map((operand) => compile(operand, shape, regex))
  return (item) => tests[expression.type === 'and' ? 'every' : 'some']((test) => test(item))
}

function compileMatch(match: Match, depth: number, shape: FilterShape, regex: (text: string) => Predicate): Predicate {
  const field = match.selector[depth]
  const ifMissing = (match.operator === 'empty') !== match.isNegated
  if (field === undefined) {
    const test = compileOperator(match, shape, regex)
    return (value) => (value === undefined || value === null ? ifMissing : test(value) !== match.isNegated)
  }
  if (Array.isArray(shape)) {
    const test = compileMatch(match, depth, shape[0] as FilterShape, regex)
    return (value) => Array.isArray(value) && value.some(test)
  }
  const fieldShape = (ownField(shape, field) ?? ownField(shape, '*')) as FilterShape | undefined
  if (fieldShape === undefined)
    throw filterError(`Selector "${match.selector.slice(0, depth + 1).join('.')}" is not valid`)
  const test = compileMatch(match, depth + 1, fieldShape, regex)
  return (value) => test(ownField(value, field))
}

function compileOperator(match: Match, shape: FilterShape, regex: (pattern: string) => Predicate): Predicate {
  const { operator, value: text } = match
  const selector = match.selector.join('.')
  if (typeof shape === 'string') {
    if (operator === 'matches') return regex(text)
    return operator === 'contains' ? (value) => String(value).includes(text) : (value) => value === text
  }
  if (typeof shape !== 'object' && operator === 'equals') {
    const wanted = typeof shape === 'number' ? Number(text || 'NaN') : BOOLEANS.get(text.toLowerCase())
    if (wanted !== undefined && !Number.isNaN(wanted)) return (value) => value === wanted
    throw filterError(`"${text}" is not a ${typeof shape}, as selector "${selector}" requires`)
  }
  const isMap = ownField(shape, '*') !== undefined
  if (operator === 'empty' && (isMap || Array.isArray(shape)))
    return (value) => Object.keys(value as object).length === 0
  if (operator === 'contains' && isMap) return (value) => ownField(value, text) !== undefined
  if (operator === 'contains' && Array.isArray(shape) && shape[0] === '')
    return (value) => (value as string[]).includes(text)
  throw filterError(`Invalid match operator "${operator}" for selector "${selector}"`)
}

const BOOLEANS = new Map(Object.entries({ true: true, t: true, 1: true, false: false, f: false, 0: false }))

function ownField(value: unknown, name: string): unknown {
  const hasField = typeof value === 'object' && value !== null && Object.hasOwn(value, name)
  return hasField ? (value as Record<string, unknown>)[name] : undefined
}
