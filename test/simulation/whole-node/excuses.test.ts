import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8')

const section = /^## Excuses\n[^]*?^## /m.exec(read('README.md'))?.[0] ?? ''
const rows = section.split('\n').filter((line) => line.startsWith('| ') && !line.endsWith('| Page | Sentence |'))

describe('the excuses of the whole-node simulation', () => {
  it('each quote a sentence from the page that they link to', () => {
    const isQuoted = (row: string): boolean => {
      const [, page, sentence] = /\]\(([^)]+)\) \| ([^|]+) \|$/.exec(row) ?? []
      return page !== undefined && sentence !== undefined && read(page).includes(sentence)
    }
    expect(rows.length).toBeGreaterThan(20)
    expect(rows.filter((row) => !isQuoted(row))).toEqual([])
  })
})
