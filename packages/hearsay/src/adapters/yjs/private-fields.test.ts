import { expect, it } from 'vitest'
import { dataNetwork } from '../../../../../test/support/data-node.ts'
import { hideField } from '../../../../../test/support/hide-field.ts'
import { YjsDocument } from './yjs-document.ts'

it('refuses every edit after a failed one', async () => {
  const notes = (await dataNetwork().createNode()).crdt('notes', YjsDocument)
  const text = notes.value.doc.getText('page')
  await notes.close()
  expect(() => text.insert(0, 'a')).toThrow('closed')
  for (const letter of 'bc') expect(() => text.insert(0, letter)).toThrow('detached')
})

it('refuses a version of Yjs without `_transaction`', async () => {
  const notes = (await dataNetwork().createNode()).crdt('notes', YjsDocument)
  hideField('_transaction')
  expect(() => notes.value.doc).toThrow(expect.objectContaining({ code: 'ERR_UNSUPPORTED' }))
})
