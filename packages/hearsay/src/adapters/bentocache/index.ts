/** hearsay/bentocache: a bus that keeps the in-memory layers of bentocache fresh, without Redis. */
export { type BentoStoreLike, withHearsayBus } from './with-hearsay-bus.ts'
