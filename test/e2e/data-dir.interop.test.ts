import { expect, it } from 'vitest'
import { requirePrivateMachine, runOnPrivateMachine } from '../support/private-machine.ts'
import { HEARSAY } from '../support/project.ts'

const SCRIPT = `
node=$1 main=$2
hearsay() { "$node" "$main" "$@"; }
export HOME=/run/home
mkdir /run/home /run/disk && mount -t tmpfs -o size=4m tmpfs /run/disk
agent=("$node" "$main" agent --name a --dns off --data-dir /run/disk/data)
start() {
  : > /run/log
  "\${agent[@]}" 2> /run/log &
  until grep -q 'agent started' /run/log; do kill -0 $! || { cat /run/log; return 1; }; sleep 0.05; done
}
stop() { kill $! && wait $!; }
refused() { "\${agent[@]}" 2>&1; echo "exit $?"; }
fill() { cat /dev/zero > /run/disk/filler 2> /dev/null; }

fill; refused; rm /run/disk/filler
start; hearsay kv put color blue > /dev/null; stop
mount -o remount,ro /run/disk; refused; mount -o remount,rw /run/disk
fill; refused; rm /run/disk/filler
start; hearsay kv get color; stop
`

it('a full or read-only data directory gives one clear message, and loses nothing', async (context) => {
  requirePrivateMachine(context)
  const command = ['bash', '-c', SCRIPT, 'bash', process.execPath, HEARSAY]
  const { stdout, stderr } = await runOnPrivateMachine({ folders: ['/run'] }, command)
  expect(stdout.trim().split('\n'), stderr).toEqual([
    expect.stringMatching(/the data directory \S+ is on a full disk: free up space/),
    'exit 1',
    expect.stringMatching(/the data directory \S+ is on a read-only file system: mount it for writing/),
    'exit 2',
    expect.stringMatching(/is on a full disk/),
    'exit 1',
    'blue',
  ])
})
