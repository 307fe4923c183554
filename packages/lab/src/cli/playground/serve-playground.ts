import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { CliError, EXIT, type Page, sendPageFile, untilInterrupted } from 'hearsay-agent/internal'
import { errorMessage } from 'hearsay-common'
import { readChecked } from '../../experiments/scenario/read-scenario.ts'
import { runFragment } from '../../playground/index.ts'
import { asUsageError, readInput } from '../sim/files.ts'
import { checkPlaygroundFile } from '../sim/playground-file.ts'

const HOST = '127.0.0.1'

/** Serves the playground and prints its URL. Runs until the process receives a signal. @throws CliError */
export async function servePlayground(port: number, file: string | undefined): Promise<void> {
  const text = file === undefined ? '' : await readInput(file, 'scenario')
  const run = file === undefined ? undefined : asUsageError(() => readChecked(text, file, checkPlaygroundFile).run)
  const folder = join(dirname(createRequire(import.meta.url).resolve('hearsay-lab/package.json')), 'dist', 'playground')
  await untilInterrupted(async (signal) => {
    const server = await listen(folder, port)
    process.stdout.write(`http://${HOST}:${(server.address() as AddressInfo).port}/${run ? runFragment(run) : ''}\n`)
    process.stderr.write('Open this link in a browser. Press Ctrl+C to stop.\n')
    if (!signal.aborted) await once(signal, 'abort')
    server.close().closeAllConnections()
  })
}

/** Serves the files of a folder on the loopback interface. @throws CliError */
export async function listen(folder: string, port: number): Promise<Server> {
  const page: Page = { name: 'playground', path: '/', policy: ["worker-src 'self'"], folder: () => folder }
  const server = createServer((request, response) => {
    if (request.method === 'GET' || request.method === 'HEAD') sendPageFile(page, request, response)
    else response.writeHead(405, { allow: 'GET, HEAD' }).end()
  })
  try {
    await once(server.listen(port, HOST), 'listening')
    return server
  } catch (cause) {
    throw new CliError(
      EXIT.failed,
      `cannot listen on port ${port} (${errorMessage(cause)}); choose another with --port`,
      { cause },
    )
  }
}
