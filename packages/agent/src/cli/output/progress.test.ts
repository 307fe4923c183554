import { PassThrough } from 'node:stream'
import { stripVTControlCharacters } from 'node:util'
import { describe, expect, it } from 'vitest'
import { estimateSecondsLeft, ProgressBar } from './progress.ts'

type Update = Parameters<ProgressBar['update']>

function render(update: Update, terminal = { isTTY: true, columns: 100 }): string {
  const stream = Object.assign(new PassThrough({ encoding: 'utf8' }), terminal)
  const bar = new ProgressBar(stream)
  bar.update(...update)
  bar[Symbol.dispose]()
  bar.update('too late')
  return (stream.read() as string | null) ?? ''
}

/** Returns the visible text. `ESC 7` and `ESC 8` save and restore the cursor. */
function visible(output: string): string {
  return stripVTControlCharacters(output.replace('\u001b7', '').replace('\u001b8', ''))
}

describe('ProgressBar', () => {
  it('shows the label, a bar, the percentage and the time remaining', () => {
    expect(visible(render(['first', 0.25, 30]))).toBe(`first ${'━'.repeat(6)}${'╌'.repeat(18)}  25 %  30 s left`)
    expect(visible(render(['run 2']))).toBe('run 2')
  })

  it('gives no estimate at the start, and never exceeds 100 %', () => {
    expect(visible(render(['first', 0, estimateSecondsLeft(0, 10)]))).toMatch(/ {3}0 %$/)
    expect(visible(render(['first', 1.5, estimateSecondsLeft(1.5, 10)]))).toContain('100 %  0 s left')
    expect(estimateSecondsLeft(0.25, 10)).toBe(30)
  })

  it('formats long times in minutes', () => {
    expect(render(['first', 0.5, 59.2])).toContain('1 min 0 s left')
    expect(render(['first', 0.5, 125])).toContain('2 min 5 s left')
  })

  it('erases the line when disposed', () => {
    expect(render(['first', 0.5]).endsWith('\u001b[1G\u001b[2K')).toBe(true)
  })

  it('fits the width of the terminal, or a default width if that is unknown', () => {
    expect(visible(render(['first', 0.5], { isTTY: true, columns: 20 }))).toHaveLength(19)
    expect(render(['first', 0.5], { isTTY: true, columns: 0 })).toContain('first')
  })

  it('prints nothing without a terminal', () => {
    expect(render(['first', 0.5], { isTTY: false, columns: 100 })).toBe('')
  })
})
