import { once } from 'node:events'
import { chownSync, copyFileSync, statSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import pg from 'pg'
import { afterAll, describe, expect, it, type TestContext } from 'vitest'
import { CertificateAuthority } from '../../../../../test/support/certificates.ts'
import { freePort } from '../../../../../test/support/free-ports.ts'
import { type PgBouncer, startPgBouncer } from '../../../../../test/support/pgbouncer.ts'
import { PostgresServer } from '../../../../../test/support/postgres-server.ts'
import { SecretFinder } from '../../../../../test/support/printed-secrets.ts'
import { builtScript } from '../../../../../test/support/project.ts'
import { runProgram } from '../../../../../test/support/run-program.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { describeWitnessRecord, NO_ABORT, problemOf } from '../../../../../test/support/witness-record-contract.ts'
import { parseWitness } from './parse-witness.ts'
import { postgresRecord } from './postgres-record.ts'
import type { ServiceRecord } from './service-record.ts'

const LOGIN = { user: 'app', password: 'p@ss/w?r#d %41:&+é' }
const port = await freePort()

let server: Promise<PostgresServer> | undefined
let bouncer: Promise<PgBouncer> | undefined
afterAll(async () => {
  await (await bouncer)?.[Symbol.asyncDispose]()
  await (await server)?.[Symbol.asyncDispose]()
})

/** Starts the shared server. Its user `app` may create tables only in the database `shop`. */
function started(context: TestContext): Promise<PostgresServer> {
  requirePeer('postgresql', context)
  server ??= PostgresServer.start(['listen_addresses=127.0.0.1', `port=${port}`]).then(async (postgres) => {
    await administer(postgres, 'postgres', `CREATE ROLE app LOGIN PASSWORD '${LOGIN.password}'`)
    await administer(postgres, 'postgres', 'CREATE DATABASE shop OWNER app')
    return postgres
  })
  return server
}

async function administer({ host }: PostgresServer, database: string, statement: string): Promise<unknown[]> {
  const client = new pg.Client({ host, port, user: 'postgres', database })
  await client.connect()
  return (await client.query(statement).finally(() => client.end())).rows
}

function urlOf(path: string, { password = LOGIN.password, at = port } = {}): string {
  return `postgres://app:${encodeURIComponent(password)}@127.0.0.1:${at}/${path}`
}

async function open(context: TestContext, url: string): Promise<ServiceRecord> {
  await started(context)
  const record = parseWitness(url)
  context.onTestFinished(() => record.close?.())
  return record
}

async function bouncerPort(context: TestContext): Promise<number> {
  await started(context)
  bouncer ??= startPgBouncer(requirePeer('pgbouncer', context), port, LOGIN)
  return (await bouncer).port
}

/** Restarts the shared server with other settings, until the end of the test. */
async function restartWith(context: TestContext, settings: readonly string[]): Promise<void> {
  const postgres = await started(context)
  await postgres.stop()
  await postgres.resume(settings)
  context.onTestFinished(() => postgres.stop().then(() => postgres.resume()))
}

describeWitnessRecord('a record at a URL', 'url', (name, context) => open(context, urlOf(`shop?record=${name}`)))

describeWitnessRecord('a record behind PgBouncer', 'bouncer', async (name, context) =>
  open(context, urlOf(`shop?record=${name}&pgbouncer=true`, { at: await bouncerPort(context) })),
)

describeWitnessRecord('a record in a pool with serializable transactions', 'pool', async (name, context) => {
  await started(context)
  const pool = new pg.Pool({
    connectionString: urlOf('shop'),
    options: '-c default_transaction_isolation=serializable',
  })
  context.onTestFinished(() => pool.end())
  return postgresRecord(pool, { name })
})

describe('the table', () => {
  it('is created by many nodes at once, in the schema of a Prisma URL', async (context) => {
    const postgres = await started(context)
    for (const schema of ['My"Shop', 'second', 'third', 'fourth']) {
      await administer(postgres, 'shop', `CREATE SCHEMA ${pg.escapeIdentifier(schema)} AUTHORIZATION app`)
      const url = urlOf(`shop?schema=${schema}&connection_limit=5`).replace('postgres:', 'postgresql:')
      const records = await Promise.all(Array.from({ length: 6 }, () => open(context, url)))
      const results = await Promise.all(records.map((record) => record.compareAndSet(undefined, 'one', NO_ABORT)))
      expect(results.filter(Boolean)).toHaveLength(1)
      const rows = await administer(postgres, 'shop', `SELECT * FROM ${pg.escapeIdentifier(schema)}.hearsay_witness`)
      expect(rows).toEqual([{ name: 'hearsay', value: 'one' }])
    }
  })

  it('works once an administrator has run the statements of the messages', async (context) => {
    const record = await open(context, urlOf('postgres'))
    const postgres = await started(context)
    const missing = await problemOf(() => record.read(NO_ABORT))
    expect(missing).toMatch(/^the table hearsay_witness does not exist, and the PostgreSQL user may not create it/)
    await administer(postgres, 'postgres', /CREATE TABLE [^;]+/.exec(missing)?.[0] ?? '')
    const denied = await problemOf(() => record.read(NO_ABORT))
    expect(denied).toContain('permission denied for table hearsay_witness')
    await administer(postgres, 'postgres', /GRANT .+/.exec(denied)?.[0].replace('the_user', 'app') ?? '')
    expect(await record.compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
    expect(await record.compareAndSet('one', 'two', NO_ABORT)).toBe(true)
    expect(await record.read(NO_ABORT)).toBe('two')
  })
})

describe('the connection', () => {
  it('uses a Unix socket', async (context) => {
    const { host } = await started(context)
    const record = await open(context, `postgres://app@/shop?host=${host}&port=${port}&record=socket`)
    expect(await record.compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
  })

  it('is replaced after the server has ended it', async (context) => {
    const record = await open(context, urlOf('shop?record=ended&application_name=ended'))
    await record.compareAndSet(undefined, 'one', NO_ABORT)
    const statement = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = 'ended'"
    await administer(await started(context), 'shop', statement)
    await expect.poll(() => record.read(NO_ABORT), { timeout: 60_000 }).toBe('one')
  })

  it('is replaced after a firewall has begun to drop its packets', async (context) => {
    const sockets: Socket[] = []
    let isDropping = false
    const firewall = createServer((client) => {
      const upstream = connect(port, '127.0.0.1')
      for (const socket of [client, upstream]) sockets.push(socket.on('error', () => {}))
      if (!isDropping) client.pipe(upstream).pipe(client)
    }).listen(0, '127.0.0.1')
    await once(firewall, 'listening')
    const record = await open(context, urlOf('shop?record=dropped', { at: (firewall.address() as AddressInfo).port }))
    context.onTestFinished(() => {
      for (const socket of sockets) socket.destroy()
      firewall.close()
    })
    await record.compareAndSet(undefined, 'one', NO_ABORT)
    isDropping = true
    for (const socket of sockets) socket.unpipe()
    expect(await problemOf(() => record.read(NO_ABORT))).toMatch(/^PostgreSQL cannot be used \(timeout\): check/)
    isDropping = false
    expect(await record.read(NO_ABORT)).toBe('one')
  })

  it.for([
    ['a read', LOGIN.password],
    ['a login without a password', ''],
  ] as const)('does not keep the process alive after %s', async ([, password], context) => {
    await started(context)
    const module = builtScript('packages/hearsay/src/platform/witness/parse-witness.js')
    const program = `const { parseWitness } = await import('${module}')
      await parseWitness('${urlOf('shop', { password })}').read({ signal: new AbortController().signal }).catch(String)
      await new Promise((resolve) => setImmediate(() => setImmediate(resolve))) // a destroyed socket has closed by then
      console.log(process.getActiveResourcesInfo().filter((name) => /TCP|Timeout/.test(name)))`
    expect(await runProgram(process.execPath, ['-e', program])).toMatchObject({ code: 0, stdout: '[]\n' })
  })

  it('leaves no query waiting on the server for a lock', async (context) => {
    const postgres = await started(context)
    const record = await open(context, urlOf('shop?application_name=blocked'))
    await record.read(NO_ABORT)
    const migration = new pg.Client(urlOf('shop'))
    await migration.connect()
    context.onTestFinished(() => migration.end())
    await migration.query('BEGIN; LOCK TABLE hearsay_witness')
    const problem = await problemOf(() => record.read(NO_ABORT))
    const list = "SELECT pid FROM pg_stat_activity WHERE application_name = 'blocked' AND wait_event_type = 'Lock'"
    expect(await administer(postgres, 'shop', list)).toEqual([])
    expect(problem).toMatch(/locked/)
  })

  it("takes only one place in the application's pool while connections hang", async (context) => {
    const sockets: Socket[] = []
    const proxy = createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1')
    await once(proxy, 'listening')
    const pool = new pg.Pool({ connectionString: urlOf('shop', { at: (proxy.address() as AddressInfo).port }) })
    context.onTestFinished(() => {
      proxy.close()
      for (const socket of sockets) socket.destroy()
    })
    const record = postgresRecord(pool)
    for (let attempt = 0; attempt < 3; attempt++) {
      const signal = AbortSignal.timeout(20)
      record.read({ signal }).catch(() => {})
      await once(signal, 'abort')
    }
    expect(pool.totalCount).toBe(1)
  })

  it('ends when it is idle', async (context) => {
    const postgres = await started(context)
    const url = urlOf('shop?application_name=idle')
    await (await open(context, url)).read(NO_ABORT)
    const list = "SELECT pid FROM pg_stat_activity WHERE application_name = 'idle'"
    await waitUntil('the connection has ended', async () => (await administer(postgres, 'shop', list)).length === 0)
  })
})

describe('a failed request', () => {
  const WRONG = 'a-wrong-and-secret-password'

  it.for([
    ['a wrong password', urlOf('shop', { password: WRONG }), /^PostgreSQL rejects the user or the password: correct/],
    ['a missing password', urlOf('shop', { password: '' }), /^PostgreSQL rejects the user or the password/],
    ['a missing database', urlOf('typo'), /database "typo" does not exist": create it/],
    ['a missing schema', urlOf('shop?schema=typo'), /schema "typo" does not exist": create it/],
    ['a server without TLS', urlOf('shop?sslmode=verify-full'), /does not support SSL.*: remove sslmode/],
    ['a stopped server', urlOf('shop', { at: 1, password: WRONG }), /\(ECONNREFUSED\): check that it runs/],
  ] as const)('explains %s, without the password', async ([, url, message], context) => {
    const record = await open(context, url)
    expect(await problemOf(() => record.read(NO_ABORT))).toMatch(message)
    const error = await record.read(NO_ABORT).catch((caught: unknown) => caught)
    const finder = new SecretFinder({ wrong: WRONG, password: LOGIN.password })
    expect([...finder.printed({ record, error }), ...(await finder.reachable({ record, error }))]).toEqual([])
  })

  it('explains a password that PgBouncer rejects', async (context) => {
    const record = await open(context, urlOf('shop', { password: WRONG, at: await bouncerPort(context) }))
    expect(await problemOf(() => record.read(NO_ABORT))).toMatch(/^PostgreSQL rejects the user or the password/)
  })

  it('explains a database that PgBouncer does not know, and a missing certificate file', async (context) => {
    const unknown = await open(context, urlOf('nowhere', { at: await bouncerPort(context) }))
    // PgBouncer lets the next client wait, because it pauses after a failed login.
    await expect(unknown.read(NO_ABORT)).rejects.toThrow(/create it, or correct its name$/)
    const noFile = await open(context, urlOf('shop?sslrootcert=system'))
    expect(await problemOf(() => noFile.read(NO_ABORT))).toMatch(/sslrootcert/)
  })

  it('explains a private certificate authority, and its remedy works', async (context) => {
    using authority = await CertificateAuthority.create(requirePeer('openssl', context))
    const { cert, key, ca } = await authority.issue('postgres')
    const { dataDir } = await started(context)
    const { uid, gid } = statSync(dataDir)
    for (const [name, path] of Object.entries({ 'server.crt': cert, 'server.key': key })) {
      copyFileSync(path, join(dataDir, name))
      chownSync(join(dataDir, name), uid, gid)
    }
    await restartWith(context, ['ssl=on'])
    const untrusted = await open(context, urlOf('shop?sslmode=require'))
    expect(await problemOf(() => untrusted.read(NO_ABORT))).toMatch(/is not trusted .*: add sslrootcert=FILE/)
    const trusted = await open(context, urlOf(`shop?sslmode=require&sslrootcert=${ca}&record=tls`))
    expect(await trusted.compareAndSet(undefined, 'one', NO_ABORT)).toBe(true)
  })

  // This test comes last, because the server stays a standby.
  it('explains a replica', async (context) => {
    const record = await open(context, urlOf('shop?record=replica'))
    await record.compareAndSet(undefined, 'one', NO_ABORT)
    writeFileSync(join((await started(context)).dataDir, 'standby.signal'), '')
    await restartWith(context, [])
    const message = 'the PostgreSQL server is read-only: connect to the primary, and not to a replica'
    expect(await problemOf(() => record.read(NO_ABORT))).toBe(message)
    expect(await problemOf(() => record.compareAndSet('one', 'two', NO_ABORT))).toBe(message)
  })
})
