interface Resolvers<T> {
  promise: Promise<T>
  resolve: (value: T | PromiseLike<T>) => void
  reject: (reason: unknown) => void
}

function withResolvers<T>(): Resolvers<T> {
  const resolvers = {} as Resolvers<T>
  resolvers.promise = new Promise<T>((resolve, reject) => {
    resolvers.resolve = resolve
    resolvers.reject = reject
  })
  return resolvers
}

function attempt<T, A extends unknown[]>(work: (...args: A) => T | PromiseLike<T>, ...args: A): Promise<Awaited<T>> {
  return new Promise<Awaited<T>>((resolve) => resolve(work(...args) as Awaited<T>))
}

/** Polyfills the Node.js 22 promise methods that libp2p 3 uses. */
export function providePromiseMethods(): void {
  for (const [name, value] of Object.entries({ withResolvers, try: attempt })) {
    if (!(name in Promise)) Object.defineProperty(Promise, name, { value, configurable: true, writable: true })
  }
}
