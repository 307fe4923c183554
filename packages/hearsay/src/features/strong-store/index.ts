export type {
  StrongChange,
  StrongEntry,
  StrongGuard,
  StrongLease,
  StrongOperation,
  StrongRange,
  StrongResult,
  StrongStatus,
  StrongStore,
  StrongTransaction,
} from './api.ts'
export { type ChangeBatch, type StrongBackend, StrongClient } from './client.ts'
export { assertStrongFormat } from './engine.ts'
export { compacted } from './history.ts'
export { checkRange, LEASE_TTL } from './validate.ts'
