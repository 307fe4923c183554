import type { Finding } from 'hearsay'
import { shortHash } from './definition.ts'
import { keyOf, type KubeService, type Port, toPort } from './objects.ts'
import { problem } from './problems.ts'

const MAX_LABEL_LENGTH = 63

/** Chooses the catalog names for the ports of one cluster's exported Services. */
export class CatalogNames {
  readonly problems: Finding[] = []
  /** The Service that has each derived name. */
  readonly #owners = new Map<string, string>()

  /**
   * Returns a Service's ports, with the main port first. The main port is listed under the Service's own name. Returns
   * undefined if the annotation `hearsay/port` names a port that does not exist.
   * @param previous - The main port of the last export. It keeps the name, because clients are using it.
   */
  orderPorts(service: KubeService, previous: Port | undefined): Port[] | undefined {
    const ports = (service.spec.ports ?? []).map(toPort)
    const pinned = service.metadata.annotations?.['hearsay/port']
    const main = pinned
      ? ports.find(({ name, port }) => name === pinned || String(port) === pinned)
      : (ports.find(({ name }) => name === previous?.name) ??
        ports.find(({ port, protocol }) => port === previous?.port && protocol === previous.protocol))
    if (main === undefined) return pinned ? undefined : ports
    if (!pinned && main !== ports[0])
      this.problems.push({
        ...problem(
          'ERR_KUBERNETES_CONFLICT',
          `${keyOf(service)}: its catalog name stays with a port that is no longer the first; annotate it with hearsay/port=${main.name}`,
        ),
        advice: 'add the annotation, so that the name does not depend on the history of the Service',
      })
    return [main, ...ports.filter((port) => port !== main)]
  }

  /**
   * Returns the catalog name of a port, which is a DNS label. Call it for older Services first: hyphens make derived
   * names ambiguous, and the first Service keeps such a name.
   * @param suffix - Empty for the main port.
   */
  claim(service: KubeService, suffix: string): string {
    const { name, namespace, annotations } = service.metadata
    const alias = annotations?.['hearsay/name']
    const wanted = (alias ?? `${name}-${namespace}`) + suffix
    const label = wanted.length <= MAX_LABEL_LENGTH ? wanted : withHash(wanted, wanted)
    if (typeof alias === 'string') return label // Services may share an alias on purpose
    const key = keyOf(service)
    const owner = this.#owners.get(label) ?? key
    this.#owners.set(label, owner)
    if (owner === key) return label
    const distinct = withHash(wanted, key + suffix)
    this.problems.push({
      ...problem(
        'ERR_KUBERNETES_CONFLICT',
        `${key}: it is listed as ${distinct}, because ${owner} has the name ${label}`,
      ),
      advice: 'choose another name with the annotation hearsay/name',
    })
    return distinct
  }
}

function withHash(name: string, source: string): string {
  const hash = `-${shortHash(source)}`
  return name.slice(0, MAX_LABEL_LENGTH - hash.length) + hash
}
