import { expect, it } from 'vitest'
import { requirePrivateMachine, runOnPrivateMachine } from '../support/private-machine.ts'
import { HEARSAY } from '../support/project.ts'

const SETUP = `
node=$1 main=$2
hearsay() { "$node" "$main" "$@"; }
export HOME=/run/home HEARSAY_KEY=$(hearsay keys generate)
mkdir /run/home /run/disk && mount -t tmpfs -o size=4m tmpfs /run/disk
agent=("$node" "$main" agent --name a --dns off --data-dir /run/disk/data)
start() {
  : > /run/log
  "\${agent[@]}" "$@" 2> /run/log &
  until grep -q 'agent started' /run/log; do kill -0 $! || { cat /run/log; return 1; }; sleep 0.05; done
}
stop() { kill $! && wait $!; }
refused() { timeout 60 "\${agent[@]}" 2>&1; echo "exit $?"; }
fill() { cat /dev/zero > /run/disk/filler 2> /dev/null; }
findings() { curl -s 127.0.0.1:8500/metrics | grep -Eo 'ERR_(DISK_FULL|FILE)' | sort -u | grep .; }
put() { curl -s -o /dev/null -X PUT -d "$2" "127.0.0.1:$1"; }
recovers() { findings; "$@"; while findings > /dev/null; do sleep 0.1; done; }
`
const SCRIPT = `${SETUP}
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

async function expectOutput(script: string, lines: unknown[]): Promise<void> {
  const command = ['bash', '-c', `${SETUP}agent+=(--insecure-http)${script}`, 'bash', process.execPath, HEARSAY]
  const { stdout, stderr } = await runOnPrivateMachine({ folders: ['/run'] }, command)
  expect(stdout.trim().split('\n'), stderr).toEqual(lines)
}

// regression: unlocked-agent-overwrites-data-dir
it.for(['running', 'stopped'])('an agent without the lock yields to a %s owner', async (owner, context) => {
  requirePrivateMachine(context)
  const script = `
mkdir /run/view; mount --bind /run/disk /run/view; mount -o remount,bind,ro /run/view
start; owner=$!; rm /run/log
start --name b --bind 127.0.0.1:7947 --http 127.0.0.1:8501 --data-dir /run/view/data
put 8500/v1/agent/service/register '{"Name":"acknowledged"}'
put 8501/v1/agent/service/register '{"Name":"intruder"}'
${owner === 'stopped' ? 'kill $owner; wait $owner' : ''}
mount -o remount,bind,rw /run/view
put 8501/v1/agent/service/register '{"Name":"intruder"}'
grep -rl intruder /run/disk && kill $!
wait $!; echo "exit $?"; kill $owner; wait
start --data-dir /run/view/data; curl -s 127.0.0.1:8500/v1/agent/services | grep -Eo 'acknowledged|intruder' | uniq; stop`
  await expectOutput(script, ['exit 1', 'acknowledged'])
})

// regression: read-only-disk-hides-external-services
it('an agent without peers never reports the external services on its read-only disk as absent', async (context) => {
  requirePrivateMachine(context)
  const script = `
ask() { curl -s -w ' %{http_code}' 127.0.0.1:8500/v1/catalog/services | tr -d '\\n'; echo; }
ready() { until curl -sf -o /dev/null 127.0.0.1:8500/v1/hearsay/health/ready; do sleep 0.1; done; }
start; ready; put 8500/v1/catalog/register '{"Node":"ext","Address":"192.0.2.1","Service":{"Service":"db"}}'; stop
mount -o remount,ro /run/disk
TMPDIR=/run/disk start; ready; ask; stop
TMPDIR=/run/disk HEARSAY_TOKEN_DIR=/run/disk/tokens start; ask; mount -o remount,rw /run/disk; ready; ask; stop`
  await expectOutput(
    script,
    [/"db".* 200$/, / 50\d$/, /"db".* 200$/].map((line) => expect.stringMatching(line)),
  )
})
