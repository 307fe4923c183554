export { Invalidations } from './invalidations.ts'
export { type Invalidation, INVALIDATION_PROTOCOL, INVALIDATION_TAGS } from './messages.ts'
