import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { number, quantity } from './format.ts'
import { useHistoryState } from './history-state.ts'
import { Empty } from './parts.tsx'

/** A column of a {@link Table}. It needs `value`, `render` or both. */
export interface Column<Row> {
  readonly label: string
  /** The value used for sorting and filtering. It is also displayed, unless the column has a `render` function. */
  readonly value?: (row: Row) => string | number | null | undefined
  readonly render?: (row: Row) => ComponentChildren
  /** Aligns the column to the right. */
  readonly numeric?: boolean
}

interface TableProps<Row> {
  /** The accessible name, such as "Members". */
  readonly label: string
  readonly rows: readonly Row[]
  readonly columns: readonly Column<Row>[]
  readonly rowKey?: (row: Row) => string | number
  /** Adds a search box that filters the rows by their cell values. */
  readonly filter?: boolean
  /** Explains why there are no rows. */
  readonly empty?: ComponentChildren
  readonly pageSize?: number
}

const COLLATOR = new Intl.Collator('en', { numeric: true })
const UNCHANGED = { search: '', sort: { label: '', sign: 1 }, page: 0 }

/** A sortable table. It renders one page at a time, so it stays fast with any number of rows. */
export function Table<Row>({ label, rows, columns, rowKey, filter = false, empty, pageSize = 25 }: TableProps<Row>) {
  const [view, setView] = useHistoryState(`table ${label}`, UNCHANGED)
  const { search, sort, page: wantedPage } = view
  const setPage = (page: number): void => setView({ ...view, page })
  if (rows.length === 0) return <Empty>{empty ?? 'There is nothing to show yet.'}</Empty>

  const words = search.toLowerCase().split(' ').filter(Boolean)
  const textOf = (row: Row): string =>
    columns
      .map(({ value }) => value?.(row) ?? '')
      .join(' ')
      .toLowerCase()
  const matches = rows.filter((row) => words.every((word) => textOf(row).includes(word)))
  const sortValue = columns.find((column) => column.label === sort.label)?.value
  if (sortValue !== undefined) matches.sort((a, b) => sort.sign * compare(sortValue(a), sortValue(b)))
  const lastPage = Math.max(0, Math.ceil(matches.length / pageSize) - 1)
  const page = Math.min(wantedPage, lastPage)
  const shown = matches.slice(page * pageSize, (page + 1) * pageSize)

  const header = ({ label: name, value, numeric }: Column<Row>) => {
    const sign = sort.label === name ? sort.sign : 0
    const button = (
      <button class="plain" onClick={() => setView({ ...view, sort: { label: name, sign: sign === 1 ? -1 : 1 } })}>
        {name}
        {sign !== 0 && <span aria-hidden="true">{sign === 1 ? '↑' : '↓'}</span>}
      </button>
    )
    const order = sign === 0 ? undefined : sign === 1 ? 'ascending' : 'descending'
    return (
      <th scope="col" class={numeric ? 'number' : undefined} aria-sort={order}>
        {value === undefined ? name : button}
      </th>
    )
  }
  return (
    <div class="stack">
      {(filter || search !== '') && (
        <div class="row">
          <input
            type="search"
            aria-label={`Filter ${label.toLowerCase()}`}
            placeholder="Filter"
            value={search}
            onInput={({ currentTarget }) => setView({ sort, search: currentTarget.value, page: 0 })}
          />
        </div>
      )}
      <div class="scroll" role="group" aria-label={`${label}, scrollable`} tabIndex={0}>
        <table aria-label={label}>
          <thead>
            <tr>{columns.map(header)}</tr>
          </thead>
          <tbody>
            {shown.map((row, i) => (
              <tr key={rowKey?.(row) ?? i}>
                {columns.map(({ label: name, value, render = value, numeric }) => (
                  <td class={numeric ? 'number' : undefined} data-label={name}>
                    <div>{render?.(row) ?? '–'}</div>
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {matches.length === 0 && <Empty>No row matches the filter.</Empty>}
      {lastPage > 0 && (
        <div class="heading">
          <span class="note">
            Rows {number(page * pageSize + 1)} to {number(page * pageSize + shown.length)} of {number(matches.length)}
          </span>
          <div class="row">
            <button disabled={page === 0} onClick={() => setPage(page - 1)}>
              Previous
            </button>
            <button disabled={page === lastPage} onClick={() => setPage(page + 1)}>
              Next
            </button>
          </div>
        </div>
      )}
    </div>
  )
}

/** Returns a column of numbers. If the numbers have no unit, the label must say what they count. */
export function counted<Row>(label: string, value: (row: Row) => number | null | undefined, unit = ''): Column<Row> {
  const render = (row: Row): string | undefined => {
    const total = value(row)
    return typeof total === 'number' ? quantity(total, unit) : undefined
  }
  return { label, value, render, numeric: true }
}

/** Shows the data behind a picture in a collapsible table. `render` is called only while the table is open. */
export function TableView({ render }: { readonly render: () => ComponentChildren }) {
  const [isOpen, setOpen] = useState(false)
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>Show as a table</summary>
      {isOpen && render()}
    </details>
  )
}

function compare(a: string | number | null | undefined, b: string | number | null | undefined): number {
  if (typeof a === 'string' && typeof b === 'string') return COLLATOR.compare(a, b)
  return Number(a ?? -Number.MAX_VALUE) - Number(b ?? -Number.MAX_VALUE) || 0
}
