import { describeWitnessRecord } from '../../../../test/support/witness-record-contract.ts'
import { MemoryRecord } from './memory-record.ts'

const records = new Map<string, MemoryRecord>()

describeWitnessRecord('a record in memory', 'memory', (name) => {
  const record = records.get(name) ?? new MemoryRecord()
  records.set(name, record)
  return record
})
