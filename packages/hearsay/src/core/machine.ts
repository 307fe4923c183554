/** Where a process runs. */
export interface Place {
  /** Its IP address. */
  readonly host: string
  /** An id that the running processes of one data directory share, or an empty string. */
  readonly group?: string
}

/** Returns whether two processes run on one machine. Containers have an address each, but may share a data directory. */
export function isSameMachine(a: Place, b: Place): boolean {
  return machineAt(a.host) === machineAt(b.host) || (Boolean(a.group) && a.group === b.group)
}

/** Returns a name for the machine that has an IP address. All loopback addresses have the same name. */
export function machineAt(host: string): string {
  return host.startsWith('127.') || host === '::1' ? 'localhost' : host
}
