/** One client operation. Each value is written only once per history, so a read identifies its write. */
export type Operation = WriteOperation | ReadOperation

interface ClientOperation {
  /** The index of the client's previous operation, if any. */
  readonly previous: number | undefined
  readonly key: string
}

/** A write or a deletion. */
export interface WriteOperation extends ClientOperation {
  readonly kind: 'write'
  /** Undefined for a deletion. */
  readonly value: string | undefined
}

/** A read that returned no value, one value, or several concurrent values. */
export interface ReadOperation extends ClientOperation {
  readonly kind: 'read'
  readonly values: readonly string[]
}

/** Formats an operation as `x=1`, `x deleted` or `x?1`. */
export function textOf(operation: Operation | undefined): string {
  if (operation === undefined) return 'nothing'
  if (operation.kind === 'read') return `${operation.key}?${operation.values.join(',')}`
  return operation.value === undefined ? `${operation.key} deleted` : `${operation.key}=${operation.value}`
}
