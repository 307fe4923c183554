/** A `*`, a `?`, a class in brackets, or one character that may be escaped. */
const TOKEN = /\[(\^?)((?:\\.|[^\]]-.|[^\]])*)\]?|\\.|./gs
const CLASS_ITEM = /\\(.)|(.)-(.)|(.)/gs

/** A pattern of Redis's `SCAN`. As in Redis, it matches bytes. */
export class RedisPattern {
  readonly text: string
  /** What every matching key starts with. */
  readonly prefix: string
  readonly #expression: RegExp

  constructor(text: string) {
    this.text = text
    this.prefix = (/^(?:\\.|[^*?[])*/s.exec(text)?.[0] ?? '').replaceAll(/\\(.)/gs, '$1')
    this.#expression = new RegExp(`^${Buffer.from(text).toString('latin1').replaceAll(TOKEN, translate)}$`, 's')
  }

  /** Returns the pattern of all keys with a prefix. */
  static ofPrefix(prefix: string): RedisPattern {
    return new RedisPattern(`${prefix.replaceAll(/[*?[\]\\]/g, '\\$&')}*`)
  }

  matches(key: Buffer): boolean {
    return this.#expression.test(key.toString('latin1'))
  }
}

function translate(token: string, negation?: string, items?: string): string {
  if (token === '*') return '.*'
  if (token === '?') return '.'
  if (items === undefined) return literal(token.slice(-1))
  const ranges = items
    .matchAll(CLASS_ITEM)
    .map(([, escaped, from, to, plain]) =>
      from === undefined || to === undefined
        ? literal(escaped ?? plain ?? '')
        : [from, to].map(literal).sort().join('-'),
    )
  return `[${negation}${ranges.toArray().join('')}]`
}

function literal(character: string): string {
  return `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`
}
