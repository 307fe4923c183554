// Preloaded into an agent. Prints how long its event loop was blocked. Only the user time of the main thread counts:
// on a busy machine, the threads of the collector and the compiler keep running while it waits for a CPU.
import { existsSync, readFileSync } from 'node:fs'

const STAT = '/proc/thread-self/stat'
const TICK_MS = 10
const cpuMs = existsSync(STAT)
  ? () => TICK_MS * Number(readFileSync(STAT, 'utf8').split(') ').at(-1)?.split(' ')[11])
  : () => process.cpuUsage().user / 1000
const sample = (): [wallMs: number, cpuMs: number] => [performance.now(), cpuMs()]
let last = sample()
setInterval(() => {
  const now = sample()
  const ms = Math.min(now[0] - last[0], now[1] - last[1])
  if (ms > 50) process.stderr.write(`stall ${Math.round(ms)}\n`)
  last = now
}, 20).unref()
if (last[1] >= 0) process.stderr.write('stall 0\n')
