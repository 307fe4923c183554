export { sha256 } from '../../packages/lab/src/experiments/bitcoin/sha256.ts'
