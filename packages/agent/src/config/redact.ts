/** The placeholder for a secret. */
export const HIDDEN = '(hidden)'

/** Matches the names of tags and options that usually hold a secret. */
export const SECRET_NAME: RegExp = /^key$|auth|token|secret|password|credential|(?:api|access|private)[-_]?key/i

/** Returns a copy of `tags`. If a tag's name suggests a secret, its value is hidden. */
export function redactTags(tags: object): Record<string, string> {
  return Object.fromEntries(
    Object.entries(tags).map(([name, value]) => [name, SECRET_NAME.test(name) ? HIDDEN : String(value)]),
  )
}

/** Returns a command without its arguments, which may contain secrets. */
export function redactCommand([program = '', ...args]: readonly string[]): string[] {
  return args.length === 0 ? [program] : [program, HIDDEN]
}

/** Hides the arguments of a seed that is an `exec:` command. Returns any other seed unchanged. */
export function redactSeed(seed: string): string {
  return seed.replace(/^(exec:\s*\S+)\s+\S.*$/s, `$1 ${HIDDEN}`)
}

/** Hides the option `witness`, which may have a password, unless it names a Lease in Kubernetes. */
export function redactWitness(witness: unknown): string {
  return typeof witness === 'string' && /^kubernetes(?::[\w-]+)?$/i.test(witness) ? witness : HIDDEN
}
