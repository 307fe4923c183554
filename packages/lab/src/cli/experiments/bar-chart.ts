import pc from 'picocolors'
import { wrapText } from 'hearsay-agent/internal'
import { formatRough } from '../../experiments/explain.ts'
import type { Figure } from '../../experiments/figure.ts'

const MAX_BAR = 40

/** Draws a figure with categories as horizontal bars, in at most `width` columns. Its first series is drawn solid. */
export function barChart({ title, series }: Figure, width: number): string[] {
  const bars = (series[0]?.points ?? []).flatMap(({ x }) =>
    series.flatMap(({ label, points }, index) => {
      const value = points.find((point) => point.x === x)?.value
      if (value === undefined) return []
      return { name: index === 0 ? String(x) : '', value, text: `${formatRough(value)} ${label}`, isSolid: index === 0 }
    }),
  )
  const nameWidth = Math.max(...bars.map(({ name }) => name.length))
  const room = Math.min(MAX_BAR, width - nameWidth - Math.max(...bars.map(({ text }) => text.length)) - 6)
  const max = Math.max(...bars.map(({ value }) => value).filter(Number.isFinite))
  const lines = bars.map(({ name, value, text, isSolid }) => {
    const length = value > 0 && Number.isFinite(value) ? Math.max(0, Math.round((room * value) / max)) : 0
    const bar = isSolid ? `${pc.cyan('█'.repeat(length))} ${text}` : pc.dim(`${'░'.repeat(length)} ${text}`)
    return `  ${name.padEnd(nameWidth)}  │${bar}`
  })
  return [...wrapText(title, width), ...lines]
}
