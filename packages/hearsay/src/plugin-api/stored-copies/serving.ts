import type { ClosableStorage } from '../../host/host.ts'
import type { MountedProtocol, Plugin } from '../../node/plugin.ts'
import { dataDirectory } from '../data-directory.ts'
import type { CopyCollector } from './collector.ts'
import {
  COPIES_PROTOCOL,
  COPIES_TAGS,
  type CopiesEvent,
  CopiesLayer,
  DIRECTORY_PROTOCOL,
  type Send,
} from './protocol.ts'
import { CopyServer } from './server.ts'

/** The protocol for stored copies, and this node's server. */
export interface ServedCopies {
  readonly mounted: MountedProtocol<CopiesLayer, CopiesEvent>
  readonly send: Send
  /** The collectors of this node's open replicas, by folder. */
  readonly collectors: Map<string, CopyCollector>
  /** Returns an id that is equal for the members that share the data directory. */
  readonly directory: () => string
  /** Opens this node's own copy in a folder of its data directory. See {@link CopyServer.claim}. */
  claim(folder: string, open: () => Promise<ClosableStorage>): Promise<ClosableStorage>
}

/** Serves the copies in the data directory. Every node that has one installs this plugin, even without stores or CRDTs. */
export const servedCopies: Plugin<ServedCopies> = {
  name: 'served-copies',
  isInternal: true,
  setup(context) {
    const { host, node, settings } = context
    const mounted = context.mount(COPIES_PROTOCOL, (env) => new CopiesLayer(env))
    const send: Send = (to, message, channel) => {
      if (!node.isClosed) context.run(() => mounted.layer.send(to, message, channel))
    }
    const collectors = new Map<string, CopyCollector>()
    if (settings.dataDir === undefined)
      return { mounted, send, collectors, directory: () => node.instance, claim: (_folder, open) => open() }

    const dataDir = context.use(dataDirectory)
    const directory = (): string => dataDir.group() || node.instance
    const isServing = (folder: string): boolean => {
      const replica = collectors.get(folder)?.replica
      return replica?.isInFolder === true && !replica.isLoading()
    }
    const server = new CopyServer(context, host.files.resolve(settings.dataDir), { send, directory, isServing })
    const idle = { eventTypes: [], start() {}, onMessage() {}, onTimer() {}, onEvent() {} }
    context.mount(DIRECTORY_PROTOCOL, () => idle)
    mounted.on('received', ({ from, message }) => {
      if (message.tag === COPIES_TAGS.list || message.tag === COPIES_TAGS.read) void server.serve(from, message)
    })
    context.hook('close', () => server.close())
    return { mounted, send, collectors, directory, claim: (folder, open) => server.claim(folder, open) }
  },
}
