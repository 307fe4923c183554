// Joins the strict cluster of scenarios.sh as web-3, and sends a proof that it has signed two versions of a message.
import { readFileSync } from 'node:fs'
import { createNode } from '../../packages/hearsay/src/index.ts'
import { evidenceAttacker } from '../simulation/byzantine/evidence.ts'

const read = (file: string): string => readFileSync(file, 'utf8').trim()
const node = await createNode({
  name: 'web-3',
  bind: '10.0.0.7:7947',
  join: '10.0.0.7:7946',
  key: read('key'),
  strict: { privateKey: read('web-3.key'), certificate: read('web-3.cert'), operators: [read('operator.pub')] },
  plugins: [evidenceAttacker],
})
await node.ready()
const { evidenceAttack: attack } = node
attack.accuse(attack.sign('topic:orders', 3, 'x'), attack.sign('topic:orders', 3, 'y'), ['web-1'])
process.stdout.write('sent\n')
