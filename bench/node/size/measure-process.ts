import { setTimeout } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { serveParent } from '../../support/forked-process.ts'
import { FEATURES, type Feature } from './features.ts'
import { measure } from './measure.ts'

setFlagsFromString('--no-flush-bytecode')

serveParent(async ({ name, size }: { name: string; size: number }) => {
  const feature = FEATURES.find((other) => other.name === name) as Feature
  await measure(feature, 10) // so that compiled code does not count as the memory of nodes
  await setTimeout(100) // the network's last tasks keep it alive
  return measure(feature, size)
})
