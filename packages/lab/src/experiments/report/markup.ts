/** Trusted HTML. Create it with {@link html}, so that text cannot reach the page unescaped by accident. */
export class Markup {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

/** A template value. Everything but `Markup` is escaped; `undefined` renders as nothing. */
export type TemplateValue = Markup | string | number | undefined | readonly TemplateValue[]

/** A template tag for HTML or SVG that escapes the interpolated values. */
export function html(pieces: TemplateStringsArray, ...parts: readonly TemplateValue[]): Markup {
  const text = pieces.map((piece, i) => (i === 0 ? piece : render(parts[i - 1]) + piece))
  return new Markup(text.join(''))
}

function render(part: TemplateValue): string {
  if (part === undefined) return ''
  if (part instanceof Markup) return part.text
  if (typeof part === 'string' || typeof part === 'number') return escape(String(part))
  return part.map(render).join('')
}

/** Escapes text for element content and quoted attributes. */
function escape(text: string): string {
  return text.replace(/[&<>"']/g, (character) => ENTITIES[character] as string)
}

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
}
