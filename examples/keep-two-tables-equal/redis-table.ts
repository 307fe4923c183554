import type { Redis } from 'ioredis'
import { type Change, type Row, type Table, serializeRow } from './table.ts'

const KEY = 'products'
/** A conditional write with three arguments per change: id, JSON before, JSON after. An empty string means no row. */
const WRITE = `
  local done = 0
  for i = 1, #ARGV, 3 do
    local id, before, after = ARGV[i], ARGV[i + 1], ARGV[i + 2]
    if (redis.call('HGET', KEYS[1], id) or '') == before then
      if after == '' then redis.call('HDEL', KEYS[1], id) else redis.call('HSET', KEYS[1], id, after) end
      done = done + 1
    end
  end
  return done`

/** The Redis hash `products`, which maps each id to its row as JSON. */
export class RedisTable implements Table {
  readonly #redis: Redis

  constructor(redis: Redis) {
    this.#redis = redis
  }

  async all(): Promise<Row[]> {
    return parseRows(await this.#redis.hvals(KEY))
  }

  async read(ids: readonly string[]): Promise<Row[]> {
    return ids.length === 0 ? [] : parseRows((await this.#redis.call('HMGET', [KEY, ...ids])) as (string | null)[])
  }

  async write(changes: readonly Change[]): Promise<number> {
    const words = changes.flatMap(({ before, after }) => [
      (before ?? after)?.id ?? '',
      serializeOptional(before),
      serializeOptional(after),
    ])
    return Number(await this.#redis.call('EVAL', [WRITE, 1, KEY, ...words]))
  }
}

function parseRows(texts: readonly (string | null)[]): Row[] {
  return texts.filter((text) => text !== null).map((text) => JSON.parse(text) as Row)
}

function serializeOptional(row: Row | undefined): string {
  return row === undefined ? '' : serializeRow(row)
}
