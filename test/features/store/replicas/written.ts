/** A range of one process's write numbers. Keys and values are derived from the numbers. */
export interface WriteRange {
  readonly from: number
  readonly to: number
}

/** Every tenth write overwrites an earlier key of the same process. */
const REPLACING = 10
/** The size of a typical small record. */
const VALUE_BYTES = 100

/** Returns the key of a numbered write. `writer` identifies the process instance. */
export function keyOf(writer: string, number: number): string {
  const isReplacing = number % REPLACING === REPLACING - 1
  return `${writer}/${isReplacing ? REPLACING * Math.floor(number / (2 * REPLACING)) : number}`
}

/** Returns the value of a numbered write. */
export function valueOf(number: number): string {
  return String(number).padEnd(VALUE_BYTES, '.')
}

/** Returns the write number encoded in a value. */
export function numberIn(value: string): number {
  return Number.parseInt(value, 10)
}
