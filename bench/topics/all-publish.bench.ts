import { parseArgs } from 'node:util'
import { select } from '../support/select.ts'
import { allPublish, RIVALS } from './brokers/all-publish.ts'
import { compare, describeResults, installed, integers } from './brokers/compare.ts'

/**
 * `npm run bench -- all-publish [--processes N]… [--bytes N]… [--rate PER_SECOND]… [--rounds N] [--seconds N]
 * [--warm-up SECONDS] [RIVAL…]`: compares encrypted topics with Redis, Redis with TLS, NATS and a bare encrypted mesh.
 * Every process publishes single messages, and receives those of all others. By default it runs 3, 8 and 16 processes with
 * 100 bytes, 1 KiB and 16 KiB, which takes 20 minutes.
 */
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    processes: { type: 'string', multiple: true, default: ['3', '8', '16'] },
    bytes: { type: 'string', multiple: true, default: ['100', '1024', '16384'] },
    rate: { type: 'string', multiple: true, default: ['20', '200'] },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '2' },
    'warm-up': { type: 'string', default: '20' },
  },
})
const single = (name: 'rounds' | 'seconds' | 'warm-up'): number => integers(name, [values[name]], 1, 600)[0] as number
const [sizes, rates] = [integers('bytes', values.bytes, 16, 65_535), integers('rate', values.rate, 1, 10_000)]
const progress = (text: string): boolean => process.stderr.write(`  … ${text}\n`)
const rivals = installed(select(RIVALS, String, positionals), progress)

for (const processes of integers('processes', values.processes, 2, 64)) {
  const plan = { ...allPublish(processes, sizes, rates, single('warm-up')), rivals, progress }
  for await (const [{ load }, results] of compare({ ...plan, rounds: single('rounds'), seconds: single('seconds') })) {
    process.stdout.write(
      `${processes} processes, each publishing ${load.perSecond} messages/s of ${load.bytes} bytes\n`,
    )
    for (const metric of ['cpu', 'p50', 'p99'] as const) process.stdout.write(describeResults(results, metric))
  }
}
