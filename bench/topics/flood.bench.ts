import { measureFlood } from './flood/measure-flood.ts'

/** `npm run bench -- flood`: measures how many packets per second one agent can absorb without causing suspicions. */
for (const rate of [30_000, 45_000, 60_000]) {
  const figures = await measureFlood({ nodes: 5, seconds: 10, rate })
  process.stdout.write(
    `${rate} pings/s: ${figures.receivedPerSecond.toFixed(0)} received/s, ${(100 * figures.answeredShare).toFixed(1)} % answered, ` +
      `${figures.suspicions} suspicions, ${figures.notAlive} not alive, lag ${figures.eventLoopLagMs.toFixed(1)} ms\n`,
  )
}
