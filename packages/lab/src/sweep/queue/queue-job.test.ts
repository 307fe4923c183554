import { expect, it } from 'vitest'
import { readBatchResult, readJob } from './queue-job.ts'

it.each(['__proto__', 'constructor', 'prototype'])('rejects a parameter or result named %s', (name) => {
  const values = Object.fromEntries([[name, 1]])
  const job = { version: '1', task: 'spread', points: [{ index: 0, seed: 1, parameters: values }] }
  expect(() => readJob(job, '1')).toThrow(/names are reserved/)
  expect(() => readBatchResult({ results: [values], ms: 1 })).toThrow(/names are reserved/)
})
