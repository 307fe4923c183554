import { redactCommand, redactSeed, redactWitness, SECRET_NAME } from '../config/redact.ts'

/** The agent options whose values are application objects, such as a logger, instead of plain settings. */
const NOT_SETTINGS: readonly string[] = ['logger', 'signal', 'plugins']

/** Returns an agent's options as JSON-compatible data. Secrets and command arguments are omitted. */
export function redactedSettings(options: { readonly key?: unknown }): Readonly<Record<string, unknown>> {
  const text = JSON.stringify(options, (name, value: unknown) => {
    if (SECRET_NAME.test(name) || NOT_SETTINGS.includes(name)) return undefined
    if (name === 'witness' && value !== undefined) return redactWitness(value)
    if (name === 'checks' && Array.isArray(value)) return value.length // URLs, headers and arguments may hold secrets
    if (name === 'run' && Array.isArray(value)) return redactCommand(value as string[])
    return typeof value === 'string' ? redactSeed(value) : value
  })
  return { ...(JSON.parse(text) as Readonly<Record<string, unknown>>), encrypted: options.key !== undefined }
}

/**
 * Returns the Node.js diagnostic report of this process. Omits the environment and the command line, because they may
 * contain keys.
 */
export function processReport(): Readonly<Record<string, unknown>> {
  if (process.report === undefined) return {}
  Object.assign(process.report, { excludeNetwork: true }) // avoids a blocking reverse DNS lookup for every socket
  const {
    header,
    environmentVariables: _secret,
    ...report
  } = process.report.getReport() as Readonly<Record<string, unknown>> & {
    readonly header?: Readonly<Record<string, unknown>>
  }
  const { commandLine: _keys, ...safeHeader } = header ?? {}
  return { header: safeHeader, ...report }
}
