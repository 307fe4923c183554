import { errorMessage, HearsayError } from 'hearsay-common'
import { recordError } from './service-record.ts'

/** The error codes of PostgreSQL that call for their own response. */
export const SQL_STATES = {
  uniqueViolation: '23505',
  readOnly: '25006',
  invalidAuthorization: '28000',
  invalidPassword: '28P01',
  undefinedDatabase: '3D000',
  undefinedSchema: '3F000',
  serializationFailure: '40001',
  insufficientPrivilege: '42501',
  undefinedColumn: '42703',
  duplicateObject: '42710',
  undefinedTable: '42P01',
  duplicateTable: '42P07',
  missingUniqueIndex: '42P10',
  lockNotAvailable: '55P03',
} as const

/** PgBouncer reports a wrong password as a protocol violation, and `pg` reports a missing one without a code. */
const PASSWORD_PROBLEM = /authentication failed|password must be a/

/** PgBouncer reports a missing database as a protocol violation too, and in several wordings. */
const UNKNOWN_TO_POOLER = /no such database|database ".*" does not exist/

/** Returns the SQLSTATE of a server's error, or the code of a socket's error. */
export function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException | undefined)?.code
}

/** Returns the statement that creates the table of the records. */
export function createTableStatement(table: string): string {
  return `CREATE TABLE IF NOT EXISTS ${table} (name text PRIMARY KEY, value text NOT NULL)`
}

/** Creates the error for a table that does not exist, and that the user may not create. */
export function missingTableError(table: string): HearsayError {
  return recordError(
    `the table ${table} does not exist, and the PostgreSQL user may not create it`,
    `as an administrator, run ${createTableStatement(table)}; ${grantStatement(table)}`,
  )
}

/** Creates the error for a server that accepts no writes. */
export function readOnlyError(): HearsayError {
  return recordError('the PostgreSQL server is read-only', 'connect to the primary, and not to a replica')
}

/** Converts an error of `pg` to one with a remedy. The result has no address, because retries may use different ones. */
export function postgresError(error: unknown, table: string): HearsayError {
  if (error instanceof HearsayError) return error
  const code = codeOf(error)
  const message = errorMessage(error)
  if (code === SQL_STATES.invalidPassword || PASSWORD_PROBLEM.test(message))
    return recordError('PostgreSQL rejects the user or the password', 'correct them, and percent-encode both in a URL')
  const reported = `PostgreSQL reports "${message}"`
  switch (code) {
    case SQL_STATES.readOnly:
      return readOnlyError()
    case SQL_STATES.invalidAuthorization:
      return recordError(
        reported,
        'check the user and the server’s pg_hba.conf; if it requires TLS, add sslmode=verify-full to the URL',
      )
    case SQL_STATES.lockNotAvailable:
      return recordError(`the table ${table} or its row is locked`, 'end the transaction that holds the lock')
    case SQL_STATES.undefinedDatabase:
    case SQL_STATES.undefinedSchema:
      return recordError(reported, 'create it, or correct its name')
    case SQL_STATES.insufficientPrivilege:
      return recordError(reported, `as an administrator, give the user access, with ${grantStatement(table)}`)
    case SQL_STATES.undefinedColumn:
    case SQL_STATES.missingUniqueIndex:
      return recordError(reported, `replace the table with that of ${createTableStatement(table)}`)
  }
  if (/certificate/i.test(message))
    return recordError(
      `the certificate of PostgreSQL is not trusted (${code ?? message})`,
      'add sslrootcert=FILE to the URL, with the file of its certificate authority, or use sslmode=no-verify',
    )
  if (UNKNOWN_TO_POOLER.test(message))
    return recordError('the database does not exist', 'create it, or correct its name')
  if ((error as NodeJS.ErrnoException | undefined)?.syscall === 'open')
    return recordError(`a file of the URL cannot be read (${code})`, 'correct or remove sslrootcert, sslcert or sslkey')
  if (message.includes('does not support SSL')) return recordError(reported, 'remove sslmode from the URL')
  return recordError(
    `PostgreSQL cannot be used (${shortReason(code, message)})`,
    'check that it runs, and that this machine can reach it',
  )
}

/** `pg` has one message for each step that can time out, and a socket's message has an address. */
function shortReason(code: string | undefined, message: string): string {
  if (message.includes('timeout')) return 'timeout'
  const isSocketError = code?.startsWith('E') === true
  return isSocketError ? code : message
}

function grantStatement(table: string): string {
  return `GRANT SELECT, INSERT, UPDATE ON ${table} TO the_user`
}
