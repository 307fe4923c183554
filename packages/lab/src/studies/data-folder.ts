import { join } from 'node:path'
import { CsvError, parse } from 'csv-parse/sync'
import { errorMessage } from 'hearsay-common'
import { readFileBytes, readTextFile } from 'hearsay-common/node'

/**
 * Thrown if a data file is missing, truncated or malformed. The message starts with the file name, followed by the line
 * number if there is one.
 */
export class DataError extends Error {
  override readonly name = 'DataError'
}

/** The decimal mark of a file. It is `unknown` in a file with semicolons that has no decimal comma. */
type DecimalMark = 'point' | 'comma' | 'unknown'

/** One record of a CSV file. Its methods throw if a field is invalid. */
export class CsvRow {
  /** The fields, by the names of their columns in lower case. */
  readonly #fields: Readonly<Record<string, string>>
  readonly #mark: DecimalMark

  constructor(fields: Readonly<Record<string, string>>, mark: DecimalMark) {
    this.#fields = fields
    this.#mark = mark
  }

  isEmpty(column: string): boolean {
    return this.#field(column) === ''
  }

  text(column: string): string {
    if (this.isEmpty(column)) throw new Error(`"${column}" is empty`)
    return this.#field(column)
  }

  number(column: string, min = 0, max: number = Number.MAX_SAFE_INTEGER): number {
    const text = this.text(column)
    const grouped = /^-?[1-9]\d{0,2}\.\d{3}$/.test(text) ? Number(text.replace('.', '')) : Number.NaN
    if (this.#mark === 'comma' && text.includes('.'))
      throw new Error(`"${column}" is "${text.slice(0, 40)}", but other numbers have a decimal comma: remove the point`)
    if (this.#mark === 'unknown' && grouped >= min && grouped <= max)
      throw new Error(`"${column}" is "${text}", which may mean ${grouped}: write that, or use a decimal comma`)
    const value = Number(this.#mark === 'comma' ? text.replace(',', '.') : text)
    if (value >= min && value <= max) return value
    const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`
    throw new Error(`"${column}" is "${text.slice(0, 40)}", but must be a number ${range}`)
  }

  integer(column: string, min = 0, max: number = Number.MAX_SAFE_INTEGER): number {
    if (/^-?\d{1,3}[.,]\d{3}$/.test(this.text(column)))
      throw new Error(`"${column}" is "${this.text(column)}", but must be an integer without a thousands separator`)
    const value = this.number(column, min, max)
    if (!Number.isInteger(value)) throw new Error(`"${column}" is ${value}, but must be an integer`)
    return value
  }

  #field(column: string): string {
    const name = column.toLowerCase()
    if (!Object.hasOwn(this.#fields, name)) throw new Error(`the header has no column "${column}"`)
    return (this.#fields[name] as string).trim()
  }
}

/**
 * Reads from the folder that `--data` specifies. Without `--data`, every read returns `undefined`, and the study
 * generates its input instead. If a parser throws, the error becomes a {@link DataError} that gives the file and line.
 */
export class DataFolder {
  /** The files that were read. */
  readonly realFiles: Set<string> = new Set()
  /** The data files that were replaced by generated input, because no data folder was given. */
  readonly generatedFiles: Set<string> = new Set()
  readonly #directory: string | undefined

  constructor(directory?: string) {
    this.#directory = directory
  }

  /**
   * Reads a CSV file that has a header line. Its fields are separated by commas, semicolons or tabs.
   *
   * @param minRows - A file with fewer records than this counts as truncated.
   */
  csv<T>(file: string, minRows: number, parseRow: (row: CsvRow) => T): T[] | undefined {
    const text = this.#read(file, readTextFile)
    if (text === undefined) return undefined
    const delimiter = /[,;\t]/.exec(text)?.[0] ?? ',' // the first in the header
    const records = this.#records(file, text, delimiter)
    // Where the comma is the decimal mark, spreadsheets separate the fields with semicolons.
    const hasComma = ({ record }: { record: Record<string, string> }): boolean =>
      Object.values(record).some((field) => /^-?\d+,\d+$/.test(field))
    const mark = delimiter !== ';' ? 'point' : records.some(hasComma) ? 'comma' : 'unknown'
    const rows = records.map(({ record, info }) => this.#at(file, info.lines, () => parseRow(new CsvRow(record, mark))))
    this.#assertComplete(file, rows.length + 1, minRows + 1)
    return rows
  }

  /** Reads a file that has one record per line. */
  lines<T>(file: string, minLines: number, parseLine: (line: string) => T): T[] | undefined {
    const lines = this.#read(file, readTextFile)?.split(/\r\n?|\n/)
    const records = lines?.flatMap((line, index) =>
      line.trim() === '' ? [] : [this.#at(file, index + 1, () => parseLine(line.trim()))],
    )
    if (records !== undefined) this.#assertComplete(file, records.length, minLines)
    return records
  }

  /** Reads a binary file. If `parseBytes` throws, its error should include the byte offset. */
  binary<T>(file: string, parseBytes: (bytes: Buffer) => T): T | undefined {
    const bytes = this.#read(file, readFileBytes)
    return bytes && this.#at(file, undefined, () => parseBytes(bytes))
  }

  /** Creates an error for a problem that is detected only after reading the whole file. */
  error(file: string, problem: string, line?: number): DataError {
    return new DataError(`${join(this.#directory ?? '', file)}${line === undefined ? '' : `:${line}`}: ${problem}`)
  }

  #read<T>(file: string, read: (path: string, kind: 'data') => T): T | undefined {
    if (this.#directory === undefined) {
      this.generatedFiles.add(file)
      return undefined
    }
    try {
      const contents = read(join(this.#directory, file), 'data')
      this.realFiles.add(file)
      return contents
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw this.error(file, errorMessage(error))
      throw this.error(
        file,
        'no such file; add the file, or run without --data and HEARSAY_DATA to use generated input',
      )
    }
  }

  #records(
    file: string,
    text: string,
    delimiter: string,
  ): { record: Record<string, string>; info: { lines: number } }[] {
    try {
      return parse(text, { ...CSV_OPTIONS, delimiter, columns: columnNames })
    } catch (error) {
      throw this.error(file, errorMessage(error), error instanceof CsvError ? Number(error['lines']) : undefined)
    }
  }

  #assertComplete(file: string, lines: number, minLines: number): void {
    if (lines < minLines)
      throw this.error(file, `the file is truncated: it must have at least ${minLines} lines`, lines)
  }

  #at<T>(file: string, line: number | undefined, parseIt: () => T): T {
    try {
      return parseIt()
    } catch (error) {
      throw this.error(file, errorMessage(error), line)
    }
  }
}

const CSV_OPTIONS = {
  info: true,
  trim: true,
  record_delimiter: ['\r\n', '\n', '\r'],
  skip_empty_lines: true,
  skip_records_with_empty_values: true,
}

function columnNames(header: string[]): string[] {
  const names = header.map((name) => name.trim().toLowerCase())
  const seen = new Set<string>()
  for (const name of names.filter((one) => one !== '')) {
    if (seen.has(name)) throw new Error(`the header has the column "${name}" twice`)
    seen.add(name)
  }
  return names
}
