import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import UPlot from 'uplot'
import { FONT, useSize } from './canvas.ts'
import { number, quantity, timeOfDay } from './format.ts'
import { Empty, Legend } from './parts.tsx'
import type { Tone } from './status.ts'
import { Table, TableView } from './table.tsx'
import { palette } from './theme.ts'

/** One line in a {@link Chart}. It has one y value for each x value. `null` leaves a gap. */
export interface Series {
  readonly label: string
  readonly values: readonly (number | null)[]
  readonly tone?: Tone
  /** Draws a dashed line. Use it for a prediction or a limit, as opposed to a measurement. */
  readonly dashed?: boolean
  /** Draws the line as steps. Use it for a value that stays constant between data points, such as a count of events. */
  readonly stepped?: boolean
}

interface ChartProps {
  /** The accessible name. */
  readonly label: string
  /**
   * The x axis. Its values must be in ascending order. If `unit` is `time`, the values are milliseconds since the
   * epoch.
   */
  readonly x: { readonly label: string; readonly unit: string; readonly values: readonly number[] }
  /** The unit of all series. */
  readonly unit: string
  readonly series: readonly Series[]
  /** The top of the y axis. The axis grows if a value exceeds it. */
  readonly max?: number | undefined
}

const TONES: readonly Tone[] = ['info', 'warn', 'teal', 'violet', 'bad', 'ok', 'muted']

/** A line chart. Its legend shows the values under the pointer. */
export function Chart(props: ChartProps) {
  const isMeasuring = props.x.unit === 'time' && props.x.values.length < 2
  return isMeasuring ? <Empty title="Measuring">The chart appears after a few seconds.</Empty> : <Plot {...props} />
}

function Plot({ label, x, unit, series, max = 0 }: ChartProps) {
  const box = useRef<HTMLDivElement>(null)
  const plot = useRef<UPlot | undefined>(undefined)
  const [cursor, setCursor] = useState<number | undefined>(undefined)
  const size = useSize(box)
  const colors = palette.value
  const isTime = x.unit === 'time'
  const lines = series.map((line, i) => ({ ...line, tone: line.tone ?? (TONES[i % TONES.length] as Tone) }))
  const formatX = (value: number): string => (isTime ? timeOfDay(value) : quantity(value, x.unit))
  const formatY = (value: number | null | undefined): string =>
    typeof value === 'number' ? quantity(value, unit) : '–'

  useLayoutEffect(() => {
    if (size.width === 0) return
    const axis = { stroke: colors.muted, font: FONT, labelFont: FONT, labelSize: 18, ticks: { show: false } }
    const grid = { stroke: colors.line, width: 1 }
    const options: UPlot.Options = {
      ...size,
      ms: 1,
      padding: [8, isTime ? 28 : 14, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false }, points: { show: false } },
      hooks: { setCursor: [({ cursor: { idx } }) => setCursor(idx ?? undefined)] },
      scales: {
        x: { time: isTime },
        y: { range: (_, low, high) => [Math.min(0, low), high > max ? high * 1.08 : max || 1] },
      },
      axes: [
        {
          ...axis,
          grid,
          size: 24,
          space: isTime ? 90 : 50,
          values: ({ data }, ticks) => {
            const isWhole = [...data[0]].every(Number.isInteger)
            return ticks.map((tick) => (isTime ? timeOfDay(tick) : isWhole && tick % 1 !== 0 ? '' : number(tick)))
          },
          ...(isTime ? { incrs: TIME_STEPS } : { label: x.unit === '' ? x.label : `${x.label} (${x.unit})` }),
        },
        { ...axis, grid, label: unit, size: 48, values: (_, ticks) => ticks.map((tick) => COMPACT.format(tick)) },
      ],
      series: [
        {},
        ...lines.map(({ tone, dashed = false, stepped = false }, i) => ({
          stroke: colors[tone],
          width: 2,
          points: { show: ({ data }: UPlot) => data[0].length === 1 },
          ...(stepped && UPlot.paths.stepped ? { paths: UPlot.paths.stepped({ align: 1 }) } : {}),
          ...(dashed ? { dash: [6, 5] } : i === 0 ? { fill: colors[tone].replace(')', ', 0.1)') } : {}),
        })),
      ],
    }
    const chart = (plot.current = new UPlot(options, [[], ...lines.map(() => [])], box.current as HTMLElement))
    return () => {
      chart.destroy()
      plot.current = undefined
    }
  }, [size, colors, unit, max, x.label, x.unit, lines.map(({ tone, dashed }) => `${tone} ${dashed}`).join()])
  useLayoutEffect(() => plot.current?.setData([x.values, ...series.map(({ values }) => values)] as UPlot.AlignedData))

  const columns = [
    { label: x.label, render: (i: number) => formatX(x.values[i] as number) },
    ...series.map((line) => ({ label: line.label, numeric: true, render: (i: number) => formatY(line.values[i]) })),
  ]
  return (
    <figure class="stack">
      <div class="canvas chart" ref={box} role="img" aria-label={label} />
      <Legend
        items={lines.map((line) => ({
          label: cursor === undefined ? line.label : `${line.label}: ${formatY(line.values[cursor])}`,
          tone: line.tone,
          mark: line.dashed === true ? 'stroke dashed' : 'stroke',
        }))}
      />
      <TableView render={() => <Table label={label} rows={[...x.values.keys()]} columns={columns} pageSize={10} />} />
    </figure>
  )
}

const COMPACT = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 })
/** The possible distances between tick marks on a time axis. They are whole seconds, to match the labels. */
const TIME_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600, 21_600, 86_400].map((seconds) => seconds * 1000)
