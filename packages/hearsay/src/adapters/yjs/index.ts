/** hearsay/yjs: documents of Yjs as replicated values. Needs the package `yjs`. */
export { YjsDocument } from './yjs-document.ts'
