import { crdt } from 'hearsay/plugins'
import { virtualNetwork } from 'hearsay/testing'
import { YjsDocument } from 'hearsay/yjs'
import * as Y from 'yjs'
import { chooser } from './choose.ts'
import type { Parity, Step } from './parity.ts'

const VALUES: readonly unknown[] = ['text', 1.5, null, { list: [1, { id: 7n }] }, new Uint8Array([1, 2]), true]

/** Each edit gets a document, a number for its position, and a value. */
const EDITS: Record<string, (doc: Y.Doc, at: number, value: unknown) => void> = {
  insert: (doc, at) => doc.getText('text').insert(at % (doc.getText('text').length + 1), `é${at}`),
  remove: (doc, at) => doc.getText('text').delete(0, Math.min(at % 3, doc.getText('text').length)),
  format: (doc, at) =>
    doc.getText('text').format(0, Math.min(at, doc.getText('text').length), { bold: at % 2 || null }),
  embed: (doc, at) => doc.getText('text').insertEmbed(0, { image: at }),
  set: (doc, at, value) => void doc.getMap('map').set(`key ${at % 3}`, value),
  nest: (doc, at, value) =>
    doc
      .getMap('map')
      .set(`key ${at % 3}`, new Y.Array<unknown>())
      .push([value]),
  unset: (doc, at) => doc.getMap('map').delete(`key ${at % 3}`),
  xml: (doc, at) => doc.getXmlFragment('xml').insert(0, [new Y.XmlElement(`h${at}`), new Y.XmlText('title')]),
  ask: (doc, at) => doc.getArray('questions').push([at]),
  undo(doc) {
    const manager = new Y.UndoManager(doc.getText('text'))
    doc.getText('text').delete(0, Math.min(2, doc.getText('text').length))
    manager.undo()
    manager.destroy()
  },
}

function contentOf(doc: Y.Doc): unknown {
  const types = [doc.getMap('map'), doc.getXmlFragment('xml'), doc.getArray('questions'), doc.getArray('answers')]
  return [doc.getText('text').toDelta(), ...types.map((type) => type.toJSON())]
}

/** Makes a server edit its document from an observer, also during a remote update. */
function answerQuestions(doc: Y.Doc): void {
  doc.getArray('questions').observe(({ target }) => doc.getArray('answers').push([target.length]))
}

async function run(seed: number): Promise<Step[]> {
  const choose = chooser(seed)
  const net = virtualNetwork({ seed, plugins: [crdt()] })
  const nodes = await net.createCluster(2)
  const ours = nodes.map((node) => node.crdt('notes', YjsDocument).value.doc)
  const original = new Y.Doc()
  for (const doc of [ours[0] as Y.Doc, original]) answerQuestions(doc)
  await net.advance(2000)
  const steps: Step[] = []
  while (steps.length < 60) {
    const [name, edit] = choose(Object.entries(EDITS))
    const at = choose([1, 2, 3, 4, 5, 6, 7])
    const value = choose(VALUES)
    const route = choose(['server', 'browser', 'reordered'])
    const servers = choose([ours, ours.toReversed()])
    for (const [first = original, second = original] of [servers, []]) {
      if (route === 'server') {
        edit(first, at, value)
        continue
      }
      // A browser's updates reach either server, and the later one can arrive first.
      const browser = new Y.Doc()
      Y.applyUpdate(browser, Y.encodeStateAsUpdate(first))
      const updates: Uint8Array[] = []
      browser.on('update', (update) => updates.push(update))
      EDITS['insert']?.(browser, at, value)
      edit(browser, at, value)
      if (route === 'reordered') updates.reverse()
      for (const [i, update] of updates.entries()) Y.applyUpdate(i === 0 ? first : second, update, 'provider')
    }
    await net.advance(500)
    const operation = `${name} at ${at} through ${route} ${ours.indexOf(servers[0] as Y.Doc)}`
    steps.push({ operation, ours: ours.map(contentOf), original: [original, original].map(contentOf) })
  }
  await net.settle(Promise.all(nodes.map((node) => node.close())))
  return steps
}

export const parities: Parity[] = [
  {
    name: 'yjs 13 on two servers against one Y.Doc',
    needsRedis: false,
    differences: [
      'An edit that would exceed 8 MiB, or 256 levels of nesting, throws, because a member could not load the result.',
      'As with any provider, subdocuments and awareness are not part of the document, and are not replicated.',
    ],
    run,
  },
]
