/** What may not leave the machine, wherever it stands, and what is no setting. */
const LEFT_OUT = /^(?:key|logger|signal)$|auth|token|secret|password/i

/** An agent's settings without its secrets, as JSON can say them. Tags and addresses stay. */
export function plainSettings(options: { readonly key?: unknown }): Readonly<Record<string, unknown>> {
  const text = JSON.stringify(options, (name, value: unknown) => (LEFT_OUT.test(name) ? undefined : value))
  return { ...(JSON.parse(text) as Readonly<Record<string, unknown>>), encrypted: options.key !== undefined }
}

/**
 * Node's diagnostic report of this process: memory, handles, stack, limits. Without its environment and command line, which
 * may hold keys.
 */
export function processReport(): Readonly<Record<string, unknown>> {
  if (process.report === undefined) return {}
  Object.assign(process.report, { excludeNetwork: true }) // it would look up the names of all peers, and wait for them
  const {
    header,
    environmentVariables: _secret,
    ...report
  } = process.report.getReport() as Readonly<Record<string, unknown>> & {
    readonly header?: Readonly<Record<string, unknown>>
  }
  const { commandLine: _keys, ...facts } = header ?? {}
  return { header: facts, ...report }
}
