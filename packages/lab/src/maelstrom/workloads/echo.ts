import * as v from 'valibot'
import type { Body } from '../envelope.ts'
import { anyValue, parseFields, notSupported, type Reply, type Workload } from '../workload.ts'

const echoRequest = v.object({ echo: anyValue })

/** The `echo` workload: returns the request's value. */
export class EchoWorkload implements Workload {
  request(body: Body): Reply {
    if (body.type !== 'echo') throw notSupported(body)
    return { type: 'echo_ok', echo: parseFields(echoRequest, body).echo }
  }

  onUpdate(): void {}
}
