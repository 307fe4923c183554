import { BarChart, LineChart, ScatterChart } from 'echarts/charts'
import { GridComponent, LegendComponent, MarkLineComponent, TitleComponent } from 'echarts/components'
import { type EChartsCoreOption, init, use } from 'echarts/core'
import { SVGRenderer } from 'echarts/renderers'
import type { EvaluatedClaim } from '../evaluate-claims.ts'
import type { Measurement, Measurements } from '../experiment.ts'
import { type Figure, measurementOf } from '../figure.ts'
import { formatNumber } from '../format-number.ts'

use([BarChart, LineChart, ScatterChart, GridComponent, LegendComponent, MarkLineComponent, TitleComponent, SVGRenderer])

/** The text color: a CSS variable that falls back to the light theme's color. */
const TEXT = 'var(--text, #1a2230)'
const QUIET = 'var(--quiet, #566072)'
const LINE = 'var(--line, #d5dae2)'
const BAND = 'var(--band, #d9e6f8)'
const MEASURED = 'var(--measured, #0b4aa2)'
const PUBLISHED = 'var(--published, #8a4500)'
const FAILS = 'var(--fails, #a3160d)'
const COLORS = [MEASURED, 'var(--accent, #c96a00)', 'var(--passes, #14632f)', FAILS, 'var(--open, #4d4a7a)', QUIET]
/** The marker shapes for curves, so that curves can be distinguished without color. */
const SYMBOLS = ['circle', 'rect', 'triangle', 'diamond', 'emptyCircle', 'emptyRect', 'emptyTriangle']

const WIDTH = 720
/** The width of a chart for a phone. A chart of the full width would shrink until its labels are unreadable. */
export const PHONE_WIDTH = 330
/** About how many characters fit on one line of a category's label. */
const LABEL_COLUMNS = 42
/** Extra room for labels, in pixels, because the reader's font can be a fifth wider than the measured width. */
const LABEL_SLACK = 60
const ROW = 22
/** A curve with more points than this is drawn without markers. */
const MAX_MARKERS = 30
/** Plotted ratios are clamped to this range, so that an outlier does not make the chart unreadable. */
const MIN_RATIO = 0.2
const MAX_RATIO = 5

/** Renders a figure as SVG: curves, or bars if its `x` values are categories. */
export function figureChart(figure: Figure, measurements: Measurements, width: number = WIDTH): string {
  const isNarrow = width < WIDTH
  const linesOf = (text: string, columns: number): number => (isNarrow ? Math.ceil(text.length / columns) : 1)
  const { title, series, xLabel, yLabel, isLogarithmic = false } = figure
  const isPlottable = (value: number): boolean => Number.isFinite(value) && (!isLogarithmic || value > 0)
  const data = series.map(({ points }) =>
    points.map((point) => ({ x: point.x, ...measurementOf(point, measurements) })).filter((p) => isPlottable(p.value)),
  )
  const categories = [...new Set(series.flatMap(({ points }) => points.map(({ x }) => x)))]
  const hasBars = categories.some((x) => typeof x === 'string')
  const legendHeight = series.length > 1 ? series.reduce((sum, { label }) => sum + 6 + 14 * linesOf(label, 42), 6) : 0
  const titleHeight = 24 + 16 * linesOf(title, 36)
  const rowHeight = 14 + Math.max(16 * series.length, ...categories.map((x) => 12 * linesOf(String(x), 16)))
  const plotHeight = hasBars ? 70 + categories.length * rowHeight : 330
  // Bars on a logarithmic axis would otherwise start at 1, and point left for smaller values.
  const decade = Math.ceil(Math.log10(Math.min(10, ...data.flat().map(({ value }) => value)))) - 1
  const values = { ...valueAxis(yLabel, isLogarithmic), ...(hasBars && isLogarithmic && { startValue: 10 ** decade }) }
  return render(
    titleHeight + plotHeight + legendHeight,
    {
      title: {
        text: title,
        left: 8,
        top: 8,
        textStyle: { color: TEXT, fontSize: 14, width: isNarrow ? width - 40 : width, overflow: 'break' },
      },
      legend: {
        show: series.length > 1,
        orient: 'vertical',
        left: 8,
        bottom: 6,
        itemGap: 6,
        textStyle: { color: TEXT, ...(isNarrow && { width: width - 60, overflow: 'break' }) },
      },
      grid: {
        left: hasBars && !isNarrow ? LABEL_SLACK : 16,
        right: hasBars && !isNarrow ? 64 : hasBars ? 44 : 24,
        top: titleHeight + 8,
        bottom: legendHeight + 12,
        outerBoundsMode: 'same',
      },
      xAxis: hasBars ? values : { ...valueAxis(xLabel, false), scale: true, splitLine: { show: false } },
      yAxis: hasBars ? categoryAxis(categories.map(String), isNarrow ? 110 : undefined) : values,
      series: series.map(({ label, points }, i) => {
        const own = data[i] ?? []
        if (hasBars) return { name: label, type: 'bar', data: own.map(({ x, value }) => [value, String(x)]), ...BAR }
        const isComputed = points.every(({ measure }) => measure === undefined) && hasMeasured(figure)
        return {
          name: label,
          type: 'line',
          data: own.map(({ x, value }) => [x, value]),
          symbol: SYMBOLS[i % SYMBOLS.length],
          symbolSize: 7,
          showSymbol: !isComputed && own.length <= MAX_MARKERS,
          lineStyle: { type: isComputed || i >= COLORS.length ? 'dashed' : 'solid' },
          markLine: segments(own.flatMap(({ x, ...m }) => interval(m, isPlottable, (end) => [x, end]))),
        }
      }),
    },
    width,
  )
}

/**
 * Plots the ratio of measured to published value for each claim. Returns `undefined` if fewer than two claims have a
 * published value.
 */
export function ratioChart(claims: readonly EvaluatedClaim[]): string | undefined {
  const rows = claims.filter(({ claim, measured }) => (claim.published ?? 0) > 0 && measured.value > 0)
  if (rows.length < 2) return undefined
  const ratio = (row: number, value: number): [number, number] => [
    Math.min(MAX_RATIO, Math.max(MIN_RATIO, value / (rows[row]?.claim.published as number))),
    row,
  ]
  const points = rows.map(({ measured, verdict }, i) => ({
    value: ratio(i, measured.value),
    symbol: verdict === 'fails' ? 'triangle' : 'circle',
    itemStyle: { color: verdict === 'fails' ? FAILS : MEASURED, opacity: 1 },
  }))
  const bands = rows.map(({ claim: { band } }, i) =>
    [band.min ?? 0, band.max ?? Number.POSITIVE_INFINITY].map((end) => ({ coord: ratio(i, end) })),
  )
  const intervals = rows.flatMap(({ measured }, i) => interval(measured, Number.isFinite, (end) => ratio(i, end)))
  const one = { ...segments([{ xAxis: 1 }]), lineStyle: { color: PUBLISHED, type: 'dashed' } }
  const lines = Math.ceil(Math.max(...rows.map(({ claim }) => claim.text.length)) / LABEL_COLUMNS)
  return render(70 + Math.max(ROW, 8 + 12 * lines) * rows.length, {
    grid: { left: LABEL_SLACK, right: 24, top: 8, bottom: 8, outerBoundsMode: 'same' },
    xAxis: { ...valueAxis(`measured ÷ claimed (${MIN_RATIO} to ${MAX_RATIO}); shaded: accepted`, false), scale: true },
    yAxis: categoryAxis(rows.map(({ claim }) => claim.text)),
    series: [
      {
        type: 'scatter',
        symbolSize: 0,
        data: [[1, 0], ...bands.flat().map(({ coord }) => coord)].filter(([x]) => x !== MIN_RATIO && x !== MAX_RATIO),
        markLine: { ...segments(bands), z: 1, lineStyle: { color: BAND, width: 14, type: 'solid' } },
      },
      { type: 'scatter', data: [], markLine: one },
      { type: 'scatter', color: MEASURED, data: points, markLine: segments(intervals) },
    ],
  })
}

/** Turns a chart into an SVG file with fixed colors on white. */
export function standalone(svg: string): string {
  return `${svg.replace(/var\(--[\w-]+, (#\w+)\)/g, '$1')}\n`
}

const BAR = {
  barGap: '10%',
  label: {
    show: true,
    position: 'right',
    color: TEXT,
    formatter: ({ value }: { value: [number] }): string => formatNumber(Number(value[0].toPrecision(3))),
  },
}

function hasMeasured({ series }: Figure): boolean {
  return series.some(({ points }) => points.some(({ measure }) => measure !== undefined))
}

/** Returns the options of a numeric axis. */
export function valueAxis(name: string, isLogarithmic: boolean): object {
  return {
    type: isLogarithmic ? 'log' : 'value',
    name,
    nameLocation: 'middle',
    nameGap: 28,
    nameTextStyle: { color: QUIET },
    axisLabel: { color: QUIET, formatter: formatNumber, hideOverlap: true },
    axisLine: { onZero: false, lineStyle: { color: QUIET } },
    splitLine: { lineStyle: { color: LINE } },
  }
}

function categoryAxis(data: readonly string[], width = 280): object {
  const axisLabel = { color: TEXT, interval: 0, width, overflow: 'break' }
  return { ...valueAxis('', false), type: 'category', data, inverse: true, axisLabel }
}

/** Returns the line segment that shows a confidence interval, unless the interval cannot be drawn. */
function interval(
  { low = Number.NaN, high = Number.NaN }: Measurement,
  isPlottable: (value: number) => boolean,
  coordOf: (end: number) => unknown[],
): object[] {
  return isPlottable(low) && isPlottable(high) ? [[{ coord: coordOf(low) }, { coord: coordOf(high) }]] : []
}

function segments(data: readonly object[]): object {
  return { data, symbol: 'none', precision: -1, silent: true, label: { show: false }, lineStyle: { type: 'solid' } }
}

/** Renders ECharts options as SVG, in the report's colors. */
export function render(height: number, option: EChartsCoreOption, width: number = WIDTH): string {
  const chart = init(null, null, { renderer: 'svg', ssr: true, width, height })
  try {
    chart.setOption({ animation: false, color: COLORS, backgroundColor: 'var(--card, #ffffff)', ...option })
    // The style element and the attributes below serve only hover effects and client-side hydration.
    return chart
      .renderToSVGString()
      .replace(/<style\s*>[^]*<\/style>/, '')
      .replace(/ (?:class="zr[^"]*"|ecmeta_\w+="[^"]*")/g, '')
  } finally {
    chart.dispose()
  }
}
