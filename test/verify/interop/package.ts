import { runScenario } from '../../release/package/run-scenario.ts'
import type { Check } from '../check.ts'

const MAX_POWER_OFF_MS = 2000

/** Both sizes run the same scenario. Only the full size asserts its timing. */
export const check: Check = {
  name: 'package',
  title: 'the Debian package and the archive work on a minimal Debian host without Node.js',
  smallTimeoutMs: 900_000,
  async run(size, report, signal) {
    const output = await runScenario('package', [], report, signal)
    if (output === undefined) return
    const powerOffMs = Number(/^figure power-off (\d+)$/m.exec(output)?.[1])
    report.figure('from "systemctl poweroff" until the instance has left the answers', powerOffMs, 'ms')
    if (size === 'full') report.expect(powerOffMs <= MAX_POWER_OFF_MS, 'the instance stayed listed for too long')
  },
}
