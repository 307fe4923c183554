import type { KeyChangedEvent } from '../../protocols/scuttlebutt/events.ts'
import type { DigestEntry, Update } from '../../protocols/scuttlebutt/messages.ts'
import type { Scuttlebutt } from '../../protocols/scuttlebutt/scuttlebutt.ts'

/**
 * The write history of one participant instance. It holds every write since version 1, and each key's latest version.
 */
interface History {
  readonly written: Pick<Update, 'key' | 'value'>[]
  readonly latestVersions: Map<string, number>
}

/** The part of a node's interface that exposes its state. */
type NodeState = Pick<Scuttlebutt, 'digest' | 'entries'>

/** Records the actual writes, and checks each node's state against them. */
export class WriteHistory {
  readonly #instances: Map<number, History>[]
  /** The most recent digest of each node. */
  readonly #lastDigests: Map<number, DigestEntry>[]

  constructor(nodes: number) {
    this.#instances = Array.from({ length: nodes }, () => new Map<number, History>())
    this.#lastDigests = Array.from({ length: nodes }, () => new Map<number, DigestEntry>())
  }

  /** Resets the recorded digest of a node that has restarted with empty state. */
  reset(node: number): void {
    this.#lastDigests[node]?.clear()
  }

  /**
   * Checks a node's state. Returns a description of the violation, or undefined.
   *
   * @param changes - The node's own writes since the previous check.
   */
  check(node: number, layer: NodeState, changes: readonly KeyChangedEvent[]): string | undefined {
    const digest = layer.digest()
    for (const line of digest) {
      if (line.peer === node) this.#write(node, line, layer, changes)
      const violation = this.#findRegression(node, line) ?? this.#findGap(line, layer.entries(line.peer))
      if (violation !== undefined) return `node ${node}, participant ${line.peer}: ${violation}`
    }
    return undefined
  }

  #write(node: number, { instance }: DigestEntry, layer: NodeState, changes: readonly KeyChangedEvent[]): void {
    const instances = this.#instances[node] as Map<number, History>
    const isNew = !instances.has(instance)
    const history: History = instances.get(instance) ?? { written: [], latestVersions: new Map() }
    instances.set(instance, history)
    for (const { key, value } of isNew ? layer.entries(toPeerId(node)) : changes) {
      history.written.push({ key, value })
      history.latestVersions.set(key, history.written.length)
    }
  }

  /** Checks that versions and instances never decrease. */
  #findRegression(node: number, line: DigestEntry): string | undefined {
    const lines = this.#lastDigests[node] as Map<number, DigestEntry>
    const before = lines.get(line.peer)
    lines.set(line.peer, line)
    if (before === undefined || line.instance > before.instance) return undefined
    if (line.instance === before.instance && line.version >= before.version) return undefined
    return `instance ${before.instance}, version ${before.version} became instance ${line.instance}, version ${line.version}`
  }

  /** Checks that a node holds every write up to the version in its digest entry. Overwritten writes may be absent. */
  #findGap({ peer, instance, version }: DigestEntry, entries: readonly Update[]): string | undefined {
    const history = this.#instances[peer]?.get(instance)
    if (history === undefined) return `instance ${instance} does not exist`
    if (version > history.written.length) return `version ${version} was never written`
    const unknown = entries.find((one) => one.version > version || !isSame(one, history.written[one.version - 1]))
    if (unknown !== undefined) return `version ${unknown.version} of ${unknown.key} does not match any write`
    const versions = new Set(entries.map((one) => one.version))
    const missing = [...history.latestVersions].find(([, last]) => last <= version && !versions.has(last))
    return missing && `version ${missing[1]} of ${missing[0]} is missing below ${version}`
  }
}

function isSame(update: Update, written: History['written'][number] | undefined): boolean {
  if (written === undefined || update.key !== written.key) return false
  return update.value.length === written.value.length && update.value.every((byte, i) => byte === written.value[i])
}

function toPeerId(node: number): DigestEntry['peer'] {
  return node as DigestEntry['peer']
}
