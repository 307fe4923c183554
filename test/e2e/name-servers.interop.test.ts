import { expect, it, type TestContext } from 'vitest'
import { requirePrivateMachine, runOnPrivateMachine } from '../support/private-machine.ts'
import { HEARSAY } from '../support/project.ts'

/** The name server is mute, so only the names in /etc/hosts resolve. */
const PRELUDE = `
export HOME=/run
agent=("$1" "$2" agent --name a --dns off --data-dir /run/data)
perl -MIO::Socket -e '$s = IO::Socket::INET->new(Proto => "udp", LocalAddr => "127.0.0.1:53"); sleep' &
echo 'options timeout:6 attempts:1' >> /etc/resolv.conf
start() {
  : > /run/log
  "$@" 2> /run/log &
  until grep -q 'agent started' /run/log; do kill -0 $! || { cat /run/log; exit; }; sleep 0.05; done
}
reports() { curl -s 127.0.0.1:8500/metrics | grep -q 'finding.*ERR_NAME_SERVER'; }
`

async function run(context: TestContext, script: string): Promise<string[]> {
  requirePrivateMachine(context)
  const command = ['bash', '-c', PRELUDE + script, 'bash', process.execPath, HEARSAY]
  return (await runOnPrivateMachine({ folders: ['/run'] }, command)).stdout.trim().split('\n')
}

it.concurrent('an agent advertises the last address of its name while the name servers are mute', async (context) => {
  const script = `
    agent+=(--advertise a.corp.test:7000)
    echo 127.0.0.7 a.corp.test > /etc/hosts; start "\${agent[@]}"; kill $!; wait $!
    echo > /etc/hosts; start "\${agent[@]}"; grep 'agent started' /run/log | grep -o '127.0.0.7:7000'
    reports && echo reported
    echo 127.0.0.8 a.corp.test > /etc/hosts; until grep -o -m1 'now resolves to 127.0.0.8' /run/log; do sleep 0.2; done
    echo 127.0.0.7 a.corp.test > /etc/hosts; while reports; do sleep 0.2; done; kill $! && echo recovered`
  const lines = ['127.0.0.7:7000', 'reported', 'now resolves to 127.0.0.8', 'recovered']
  expect(await run(context, script)).toEqual(lines)
})

it.concurrent('an agent that is process 1 exits cleanly despite stuck lookups', async (context) => {
  const script = `
    start unshare --pid --fork "\${agent[@]}" --join b.corp.test --join c.corp.test --join d.corp.test
    until reports; do sleep 0.2; done
    kill $(grep -l "^PPid:.$!$" /proc/[0-9]*/status | cut -d/ -f3); wait $!; echo "exit $?"; tail -1 /run/log`
  expect(await run(context, script)).toEqual(['exit 0', expect.stringContaining('agent stopped')])
})
