import { answerOrders } from '../sweep/run/answer-orders.ts'
import type { Measurements } from './experiment.ts'
import type { ExperimentOrder } from './experiment-threads.ts'
import { experiments } from './index.ts'

// The program of a worker thread: see ExperimentThreads. Whoever wants an experiment to end, ends the thread.
const { signal } = new AbortController()

answerOrders(async ({ id, seed, scale }: ExperimentOrder, progress): Promise<Measurements> => {
  const experiment = experiments.find((one) => one.id === id)
  if (experiment === undefined) throw new Error(`there is no experiment "${id}"`)
  progress(0)
  return await experiment.run({ seed, scale, signal, progress })
})
