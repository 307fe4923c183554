import { parseArgs } from 'node:util'
import { runIn } from '../support/environment.ts'
import { select } from '../support/select.ts'
import { allPublish, RIVALS } from './brokers/all-publish.ts'
import { compare, describeResults, installed, integers } from './brokers/compare.ts'

/**
 * `npm run bench -- all-publish [--processes N]… [--bytes N]… [--rate PER_SECOND]… [--delay MS]
 * [--rounds N] [--seconds N] [--warm-up SECONDS] [RIVAL…]`: compares encrypted topics with Redis pub/sub, Redis Streams
 * over TLS, NATS and a bare encrypted mesh. Every process publishes single messages, and receives those of all others.
 * `--delay` adds a one-way delay between all processes. It takes
 * eight minutes.
 */
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    processes: { type: 'string', multiple: true, default: ['8'] },
    bytes: { type: 'string', multiple: true, default: ['1024'] },
    rate: { type: 'string', multiple: true, default: ['20', '100'] },
    delay: { type: 'string', default: '0' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '4' },
    'warm-up': { type: 'string', default: '60' },
  },
})
const single = (name: 'rounds' | 'seconds' | 'warm-up'): number => integers(name, [values[name]], 1, 600)[0] as number

await runIn(values, measure)

async function measure(): Promise<void> {
  const sizes = integers('bytes', values.bytes, 16, 65_535)
  const rates = integers('rate', values.rate, 1, 10_000)
  const progress = (text: string): boolean => process.stderr.write(`  … ${text}\n`)
  const rivals = installed(select(RIVALS, String, positionals), progress)
  for (const processes of integers('processes', values.processes, 2, 64)) {
    const plan = { ...allPublish(processes, sizes, rates, single('warm-up')), rivals, progress }
    const timing = { rounds: single('rounds'), seconds: single('seconds') }
    for await (const [{ load }, results] of compare({ ...plan, ...timing })) {
      process.stdout.write(
        `${processes} processes, each publishing ${load.perSecond} messages/s of ${load.bytes} bytes\n`,
      )
      for (const metric of ['cpu', 'p50', 'p99'] as const) process.stdout.write(describeResults(results, metric))
    }
  }
}
