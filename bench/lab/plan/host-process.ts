import { serveParent, emitToParent } from '../../support/forked-process.ts'
import { NodeHost } from './node-host.ts'

// Entry point of a child process that runs nodes. See forkedHost.
const host = new NodeHost(emitToParent)
serveParent(host.execute.bind(host))
