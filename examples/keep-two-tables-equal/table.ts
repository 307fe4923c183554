/** A row. Both tables have these columns, in this order. */
export interface Row {
  readonly id: string
  readonly name: string
  /** Price in cents. */
  readonly price: number
  /** Milliseconds since the Unix epoch. */
  readonly updated_at: number
}

/** A change to one row: an insert if `before` is undefined, a delete if `after` is undefined. */
export interface Change {
  readonly before: Row | undefined
  readonly after: Row | undefined
}

/** A table in any database. */
export interface Table {
  all(): Promise<Row[]>
  /** Returns the rows with these ids, skipping ids that do not exist. */
  read(ids: readonly string[]): Promise<Row[]>
  /** Applies each change whose row still matches `before`. Returns the number of changes applied. */
  write(changes: readonly Change[]): Promise<number>
}

/** Serializes a row canonically, so that equal rows produce equal strings. */
export function serializeRow({ id, name, price, updated_at }: Row): string {
  return JSON.stringify({ id, name, price, updated_at })
}
