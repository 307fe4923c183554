import type { TestContext } from 'vitest'
import { networkNamespacePrefix } from './network-namespace.ts'
import { type ProgramOptions, type ProgramResult, runProgram } from './run-program.ts'
import { forbiddenSkip } from './skips.ts'

/** A machine with its own network, mounts and processes. All its ports are free, and it has no route to the outside. */
export interface PrivateMachine {
  /** Addresses to add to the loopback device, such as `10.0.0.7`, or `10.0.0.7/24` for a whole subnet. */
  readonly addresses?: readonly string[]
  /** The address of each name in `/etc/hosts`. Queries for other names go to `127.0.0.1:53`. */
  readonly hosts?: Readonly<Record<string, string>>
  /** Existing folders that are replaced by empty ones in memory. */
  readonly folders?: readonly string[]
}

/** Skips the test if it cannot create a private machine, or fails it under `CI=true`. */
export function requirePrivateMachine(context: TestContext): void {
  if (networkNamespacePrefix().length > 0) return
  const reason = 'cannot create network namespaces (requires Linux, root and iproute2)'
  const failure = forbiddenSkip(reason)
  if (failure !== undefined) throw new Error(failure)
  context.skip(reason)
}

/** Runs a command on a new private machine. When it exits or times out, every process that it started is killed. */
export function runOnPrivateMachine(
  { addresses = [], hosts = {}, folders = [] }: PrivateMachine,
  command: readonly string[],
  options: Omit<ProgramOptions, 'signal'> = {},
): Promise<ProgramResult> {
  const names = Object.entries({ localhost: '127.0.0.1', ...hosts }).map(([name, address]) => `${address} ${name}`)
  const script = [
    'set -e',
    'replace() { file=$(mktemp); echo "$2" > "$file"; chmod 644 "$file"; mount --bind "$file" "$1"; rm "$file"; }',
    'ip link set lo up',
    ...addresses.map((address) => `ip address add ${address} dev lo`),
    `replace /etc/hosts "${names.join('\n')}\n127.0.0.1 $(uname -n)"`,
    'replace /etc/resolv.conf "nameserver 127.0.0.1"',
    ...folders.map((folder) => `mount -t tmpfs tmpfs '${folder}'`),
    `timeout --signal=KILL ${(options.timeoutMs ?? 180_000) / 1000} "$@"`, // unshare ignores SIGTERM
    'exit', // the shell stays process 1, and reaps orphans
  ].join('\n')
  const namespaces = ['--net', '--mount', '--pid', '--mount-proc', '--kill-child']
  return runProgram('unshare', [...namespaces, 'sh', '-c', script, 'sh', ...command], options)
}
