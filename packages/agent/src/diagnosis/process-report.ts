/** Matches the names of secrets and of options that are not settings, at any depth. */
const REDACTED = /^(?:key|logger|signal)$|auth|token|secret|password/i

/** Returns an agent's options as JSON-compatible data without secrets. Tags and addresses are kept. */
export function redactedSettings(options: { readonly key?: unknown }): Readonly<Record<string, unknown>> {
  const text = JSON.stringify(options, (name, value: unknown) => (REDACTED.test(name) ? undefined : value))
  return { ...(JSON.parse(text) as Readonly<Record<string, unknown>>), encrypted: options.key !== undefined }
}

/**
 * Returns the Node.js diagnostic report of this process, without the environment and command line, which may contain
 * keys.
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
