import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { TestProcess } from './child-process.ts'
import { freePort } from './free-ports.ts'
import { waitUntil } from './wait-until.ts'

/** A running PgBouncer on loopback. */
export interface PgBouncer extends AsyncDisposable {
  readonly port: number
}

/** Starts PgBouncer with transaction pooling in front of a local server. */
export async function startPgBouncer(
  program: string,
  serverPort: number,
  login: { readonly user: string; readonly password: string },
): Promise<PgBouncer> {
  const port = await freePort()
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-pgbouncer-'))
  chmodSync(folder, 0o755)
  const settings = {
    listen_addr: '127.0.0.1',
    listen_port: port,
    unix_socket_dir: '',
    auth_type: 'scram-sha-256',
    auth_file: join(folder, 'users'),
    pool_mode: 'transaction',
    default_pool_size: 2,
    server_round_robin: 1,
    ...(process.getuid?.() === 0 && { user: 'nobody' }), // it does not run as root
  }
  const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}`)
  const file = join(folder, 'pgbouncer.ini')
  writeFileSync(file, ['[databases]', `* = host=127.0.0.1 port=${serverPort}`, '[pgbouncer]', ...lines].join('\n'))
  writeFileSync(settings.auth_file, `"${login.user}" "${login.password}"\n`)
  const running = new TestProcess(program, [file])
  await waitUntil('PgBouncer is ready', () => running.output.includes('process up'), { seen: () => running.output })
  return {
    port,
    async [Symbol.asyncDispose]() {
      await running.kill()
      rmSync(folder, { recursive: true, force: true })
    },
  }
}
