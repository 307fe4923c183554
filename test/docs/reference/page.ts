import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
import { inProject } from '../../support/project.ts'

/** The functions that fill a template. `{{name a b}}` is replaced by the result of `name('a', 'b')`. */
export type Fillers = Readonly<Record<string, (...words: string[]) => string>>

/** Fills `NAME.template`, and compares it with the page `docs/reference/NAME.md`. Vitest's `-u` writes the page. */
export async function expectPage(name: string, source: string, fillers: Fillers): Promise<void> {
  const template = `test/docs/reference/${name}.template`
  const note = `<!-- Generated from ${source} and ${template} by \`npm test -- docs/reference -u\`. -->`
  const page = readFileSync(inProject(template), 'utf8')
    .replace('\n', `\n\n${note}\n`)
    .replaceAll(/\{\{(.+?)\}\}/g, (placeholder, call: string) => {
      const [filler = '', ...words] = call.split(' ')
      return fillers[filler]?.(...words) ?? expect.fail(`${template}: unknown placeholder ${placeholder}`)
    })
  await expect(page).toMatchFileSnapshot(inProject(`docs/reference/${name}.md`))
}

/** Returns a Markdown table. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`
  return [line(header), `${'|---'.repeat(header.length)}|`, ...rows.map(line)].join('\n')
}

/** Returns names as inline code, separated by commas. */
export function code(...names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(', ')
}
