import type { CatalogView, ServiceInstance } from 'hearsay/plugins'
import type { CatalogNode } from 'hearsay/unstable/admin'
import type { ConsulRequest } from './route.ts'

/** Resolves `text` to a node name. As in Consul, `text` may be the name in any letter case, or the node's id. */
export function nodeNameOf(view: CatalogView, text: string): string {
  const wanted = text.toLowerCase()
  const matches = ({ name, id }: CatalogNode): boolean => name.toLowerCase() === wanted || id.toLowerCase() === wanted
  return (view.node(text) ?? view.nodes().find(matches))?.name ?? text
}

/**
 * The part of the catalog that one request sees. It is filtered by ACL rules and `?node-meta`, and sorted by `?near`.
 */
export class CatalogSelection {
  readonly view: CatalogView
  /**
   * Whether ACL rules have hidden any entry from the client. Set this flag before applying the request's filters.
   * Otherwise, a client could learn about hidden entries by trying filters and watching this flag.
   */
  isFilteredByAcl = false
  readonly #request: ConsulRequest
  readonly #nodeMeta: readonly (readonly [string, string])[]
  readonly #distance: ((node: string) => number) | undefined

  constructor(view: CatalogView, request: ConsulRequest, distance?: (node: string) => number) {
    this.view = view
    this.#request = request
    this.#distance = distance
    this.#nodeMeta = request.query.getAll('node-meta').map((pair) => {
      const [key = '', ...value] = pair.split(':')
      return [key, value.join(':')]
    })
  }

  node(text: string): CatalogNode | undefined {
    const name = nodeNameOf(this.view, text)
    return this.mayRead('node', name) ? this.view.node(name) : undefined
  }

  nodes(): CatalogNode[] {
    const selected = this.view.nodes().filter((node) => this.#hasNode(node))
    return this.#sort(selected, ({ name }) => name)
  }

  /** Returns the selected nodes, for a response that also lists their services. */
  nodesWithServices(): CatalogNode[] {
    for (const name of this.view.services().keys()) this.mayRead('service', name)
    return this.nodes()
  }

  instances(instances: readonly ServiceInstance[]): ServiceInstance[] {
    const selected = instances.filter(({ name, node }) => this.mayRead('service', name) && this.#hasNode(node))
    return this.#sort(selected, ({ node }) => node.name)
  }

  mayRead(resource: 'node' | 'service', name: string): boolean {
    const isAllowed = this.#request.permissions.allows(resource, name, 'read')
    this.isFilteredByAcl ||= !isAllowed
    return isAllowed
  }

  #hasNode({ name, meta }: CatalogNode): boolean {
    return this.mayRead('node', name) && this.#nodeMeta.every(([key, value]) => meta[key] === value)
  }

  #sort<T>(items: T[], nodeOf: (item: T) => string): T[] {
    const distance = this.#distance
    if (distance === undefined) return items
    const measured = items.map((item) => ({ item, ms: distance(nodeOf(item)) }))
    return measured.sort((a, b) => a.ms - b.ms).map(({ item }) => item)
  }
}
