import { expect, it, onTestFinished, vi } from 'vitest'
import * as Y from 'yjs'
import { crdt } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { YjsDocument } from './index.ts'

async function start() {
  const net = virtualNetwork({ plugins: [crdt()] })
  const a = await net.createNode({ name: 'a' })
  const b = await net.createNode({ name: 'b', join: 'a' })
  const first = a.crdt('notes', YjsDocument)
  const second = b.crdt('notes', YjsDocument)
  await net.advance(1000)
  return { net, b, first, second }
}

it.each([
  ['an insertion', (text: Y.Text) => text.insert(5, '!'), 'hello!'],
  ['a deletion', (text: Y.Text) => text.delete(0, 1), 'ello'],
])(
  "replicates %s of a browser that reaches one server before the browser's earlier edit",
  async (_, edit, expected) => {
    const { net, first, second } = await start()
    const browser = new Y.Doc()
    const targets = [first.value.doc, second.value.doc]
    browser.on('update', (update) => Y.applyUpdate(targets.shift() as Y.Doc, update))
    browser.getText('page').insert(0, 'hello')
    edit(browser.getText('page'))
    expect(second.value.doc.getText('page').toJSON()).toBe('')
    await net.advance(5000)
    expect([first, second].map(({ value }) => value.doc.getText('page').toJSON())).toEqual([expected, expected])
  },
)

it("survives the formatting that Yjs cleans up in a closed handle's document", async () => {
  const { net, b, first, second } = await start()
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => emitWarning.mockRestore())
  first.value.doc.getText('page').insert(0, 'hello')
  await net.advance(1000)
  const other = b.crdt('notes', YjsDocument)
  const closed = other.value.doc.getText('page')
  await net.settle(other.close())
  for (const { value } of [first, second]) value.doc.getText('page').format(0, 5, { bold: true })
  await net.advance(5000)
  expect(second.value.doc.getText('page').toDelta()).toEqual([{ insert: 'hello', attributes: { bold: true } }])
  expect(() => closed.insert(0, 'x')).toThrow('is detached')
  expect(emitWarning).toHaveBeenCalledWith(expect.stringContaining('Yjs'), 'HearsayWarning', 'ERR_CLOSED')
})
