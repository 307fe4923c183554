// Deploys the reference application on one platform, and prints the result as JSON. Runs on a private machine, in the
// application's folder. Arguments: the platform, the number of replicas, and optionally `outage`.
import { randomBytes } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { runProgram } from '../../support/run-program.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { Imitation } from './imitation.ts'
import { deployUnderLoad, type Platform } from './load.ts'
import { RECIPES } from './recipes.ts'

const [name = '', replicas, fault] = process.argv.slice(2)
const env = { HEARSAY_KEY: randomBytes(32).toString('base64'), RATE_LIMIT: '100000', DEAL_SCHEDULE: '* * * * * *' }

function pm2(): Platform {
  const problems: string[] = []
  const run = async (command: string): Promise<void> => {
    const variables = { ...env, PM2_HOME: '/run/pm2', OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:4318' }
    const { code, stdout, stderr } = await runProgram('node_modules/.bin/pm2', [command, 'pm2.json'], {
      env: variables,
    })
    if (code !== 0) throw new Error(`pm2 ${command} failed: ${stdout}${stderr}`)
  }
  return {
    replicas: (JSON.parse(readFileSync('pm2.json', 'utf8')) as { instances: number }).instances,
    problems,
    get logLines() {
      return readdirSync('/run/pm2/logs').flatMap((file) => readFileSync(`/run/pm2/logs/${file}`, 'utf8').split('\n'))
    },
    async start() {
      await run('start')
      await waitUntil('a worker listens', () => fetch('http://127.0.0.1:3000/readyz').then(Boolean, () => false))
    },
    async deploy() {
      await run('reload')
      const exits = readFileSync('/run/pm2/pm2.log', 'utf8').match(/exited with code .*/g) ?? ['no worker was replaced']
      problems.push(...exits.filter((line) => !line.includes('code [0]')))
    },
    route: (send) => send('http://127.0.0.1:3000'),
  }
}

let hasSpans = false
createServer((request, response) => {
  void text(request).then(
    (body) => {
      hasSpans ||= request.url === '/v1/traces' && body.includes('rpc.system') && body.includes('instrumentation-http')
      return response.end()
    },
    () => {}, // the sender was killed
  )
}).listen(4318)

/** The carts are in a sharded map, so only killing every replica before its replacement starts is certain to lose them. */
const OUTAGE = { signal: 'SIGKILL', rollout: 'recreate' } as const
const recipe = RECIPES[name]?.()
const platform = recipe ? new Imitation({ ...recipe, ...(fault === 'outage' && OUTAGE) }, Number(replicas), env) : pm2()
const { problems } = platform
const requests = await deployUnderLoad(platform).catch((error: unknown) => void problems.push(String(error)))
if (!hasSpans) problems.push('the collector has received no spans of HTTP and hearsay')
const warnings = platform.logLines.filter((line) => line !== '' && !line.startsWith('{"level":30'))
process.stdout.write(JSON.stringify({ requests, problems, warnings: warnings.slice(-20) }), () => process.exit())
