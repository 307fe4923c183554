import { readdirSync, readFileSync } from 'node:fs'

const TICKS_PER_SECOND = 100

/** Returns the user and system CPU time that a process has used, in seconds. */
export function cpuSeconds(pid: number): number {
  const fields = (readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1] ?? '').split(' ')
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND
}

/**
 * Returns the CPU time that some processes use until `work` resolves, in microseconds. It is far more precise than
 * {@link cpuSeconds}, but misses the threads that exit meanwhile.
 */
export async function cpuMicrosecondsOf(
  processes: readonly { readonly pid: number }[],
  work: () => Promise<unknown>,
): Promise<number> {
  const read = (): Map<string, number> => new Map(processes.flatMap(({ pid }) => threadTimes(pid)))
  const before = read()
  await work()
  return read()
    .entries()
    .reduce((sum, [thread, ns]) => sum + (ns - (before.get(thread) ?? 0)) / 1000, 0)
}

function threadTimes(pid: number): [thread: string, nanoseconds: number][] {
  return readdirSync(`/proc/${pid}/task`).map((thread) => {
    try {
      return [thread, Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10)]
    } catch {
      return ['', 0] // the thread has just exited
    }
  })
}

/** Returns the resident memory of a process, in MiB. */
export function residentMiB(pid: number): number {
  return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024
}

/** Returns the number of UDP datagrams sent by this machine (or network namespace). */
export function datagramsSent(): number {
  const [names, values] = readFileSync('/proc/net/snmp', 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('Udp:'))
    .map((line) => line.split(' '))
  return Number(values?.[names?.indexOf('OutDatagrams') ?? -1] ?? 0)
}
