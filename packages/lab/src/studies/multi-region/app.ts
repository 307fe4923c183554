import type { HearsayNode } from 'hearsay'
import { type cache, type store } from 'hearsay/plugins'

/** A row of the database. Every update increments its `version`. */
export interface Product {
  readonly version: number
}

/** The source of truth, in one region. */
export interface Database {
  load(key: string): Promise<Product>
  /** Resolves with the new row after the commit. */
  update(key: string): Promise<Product>
}

/** One server's access to the products. */
export interface Products {
  read(key: string): Promise<Product>
  write(key: string): Promise<void>
}

/** Options for {@link cachedProducts} and {@link replicatedProducts}. */
export interface ProductOptions {
  readonly database: Database
  /** Called when this server learns that a product has changed. */
  onChange(this: void, key: string): void
}

/**
 * Caches products on each server. A write invalidates the product everywhere, and servers then reload it from the
 * database. A read is never more than `maxStaleMs` out of date, even in a partition.
 */
export function cachedProducts(
  node: HearsayNode<[ReturnType<typeof cache>]>,
  { database, onChange, maxStaleMs }: ProductOptions & { readonly maxStaleMs: number },
): Products {
  const products = node.cache<Product>('products', { maxStaleMs })
  products.on('invalidate', ({ target }) => onChange(target))
  return {
    read: (key) => products.wrap(key, () => database.load(key)),
    async write(key) {
      await database.update(key)
      await products.invalidate(key)
    },
  }
}

/**
 * Replicates each changed product to all servers, so that no server has to reload it from the database. A server that
 * is cut off serves its old copy until the partition heals.
 */
export async function replicatedProducts(
  node: HearsayNode<[ReturnType<typeof store>]>,
  { database, onChange }: ProductOptions,
): Promise<Products> {
  // The database orders the writes. Last-writer-wins would use the order in which its responses reached the servers.
  const newest = (rows: readonly Product[]): Product => rows.reduce((a, b) => (b.version > a.version ? b : a))
  const changed = await node.store<Product>('products', { codec: 'json', conflicts: { '': newest } })
  await changed.ready()
  void (async () => {
    for await (const { key } of changed.watch()) onChange(key)
  })()
  const unchanged = new Map<string, Promise<Product>>()
  const load = (key: string): Promise<Product> => {
    const loading = database.load(key)
    unchanged.set(key, loading)
    loading.catch(() => unchanged.delete(key))
    return loading
  }
  return {
    read: async (key) => changed.get(key)?.value ?? unchanged.get(key) ?? load(key),
    async write(key) {
      const product = await database.update(key)
      const current = changed.get(key)
      if (current === undefined || current.value.version < product.version) await changed.set(key, product)
    },
  }
}
