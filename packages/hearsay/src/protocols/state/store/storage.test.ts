import { describeStorage } from '../../../../../../test/support/storage-contract.ts'
import { MemoryStorage } from './storage.ts'

describeStorage('memory', (test) => test(new MemoryStorage()))
