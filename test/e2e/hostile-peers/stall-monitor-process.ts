// Preloaded into an agent. Prints how long its event loop was blocked. Time without a CPU does not count, so a busy
// machine causes no stall.
const sample = (): [wallMs: number, cpuMs: number] => [performance.now(), process.cpuUsage().user / 1000]
let last = sample()
setInterval(() => {
  const now = sample()
  const ms = Math.min(now[0] - last[0], now[1] - last[1])
  if (ms > 50) process.stderr.write(`stall ${Math.round(ms)}\n`)
  last = now
}, 20).unref()
process.stderr.write('stall 0\n')
