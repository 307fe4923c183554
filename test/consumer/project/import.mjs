import * as hearsay from 'hearsay'
import * as protocols from 'hearsay/protocols'
import * as reconcile from 'hearsay/reconcile'
import * as sim from 'hearsay/sim'
import * as testing from 'hearsay/testing'
import { exercise } from './app.cjs'

// No top-level await, so that this file can also be bundled as CommonJS.
void exercise(hearsay, testing).then(() => {
  if ([protocols, reconcile, sim].every((module) => Object.keys(module).length > 0)) console.log('ok')
})
