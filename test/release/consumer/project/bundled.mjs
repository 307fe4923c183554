// Bundled as an ES module, where `require` does not exist.
import { createNode } from 'hearsay'

const a = await createNode({ name: 'a', bind: '127.0.0.1:0' })
const b = await createNode({ name: 'b', bind: '127.0.0.1:0', join: a.address })
await b.ready()
if (b.members().length === 2) console.log('ok')
await Promise.all([a.close(), b.close()])
