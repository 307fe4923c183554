import { expect, it } from 'vitest'
import { requirePrivateMachine, runOnPrivateMachine } from '../support/private-machine.ts'
import { HEARSAY } from '../support/project.ts'

const SCRIPT = `
node=$1 main=$2
hearsay() { "$node" "$main" "$@"; }
export HOME=/run/home HEARSAY_KEY=$(hearsay keys generate)
mkdir /run/home /run/disk && mount -t tmpfs -o size=4m tmpfs /run/disk
agent=("$node" "$main" agent --name a --dns off --data-dir /run/disk/data)
start() {
  : > /run/log
  "\${agent[@]}" 2> /run/log &
  until grep -q 'agent started' /run/log; do kill -0 $! || { cat /run/log; return 1; }; sleep 0.05; done
}
stop() { kill $! && wait $!; }
refused() { timeout 60 "\${agent[@]}" 2>&1; echo "exit $?"; }
fill() { cat /dev/zero > /run/disk/filler 2> /dev/null; }
findings() { curl -s 127.0.0.1:8500/metrics | grep -Eo 'ERR_(DISK_FULL|FILE)' | sort -u | grep .; }
recovers() { findings; "$@"; while findings > /dev/null; do sleep 0.1; done; }

mount -o remount,ro /run/disk; refused; mount -o remount,rw /run/disk
fill; HEARSAY_TOKEN_DIR=/run/disk/tokens start; recovers rm /run/disk/filler
HEARSAY_TOKEN_DIR=/run/disk/tokens hearsay kv put color blue > /dev/null; refused; stop
mount -o remount,ro /run/disk; start; recovers mount -o remount,rw /run/disk; hearsay kv get color; echo; stop
fill; start; hearsay kv get color; stop
`

it('an agent starts on a full or read-only disk, recovers by itself, and loses nothing', async (context) => {
  requirePrivateMachine(context)
  const command = ['bash', '-c', SCRIPT, 'bash', process.execPath, HEARSAY]
  const { stdout, stderr } = await runOnPrivateMachine({ folders: ['/run'] }, command)
  expect(stdout.trim().split('\n'), stderr).toEqual([
    expect.stringMatching(/the data directory \S+ is on a read-only file system: mount it for writing/),
    'exit 2',
    'ERR_DISK_FULL',
    'ERR_FILE', // the token
    expect.stringMatching(/is in use by another agent/),
    'exit 1',
    'ERR_FILE',
    'blue',
    'blue',
  ])
})
