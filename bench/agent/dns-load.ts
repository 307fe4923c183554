import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { type Answer, encode } from 'dns-packet'
import { INSTANCES } from './instances.ts'

const TIMEOUT_MS = 120_000

/** Sends DNS queries over UDP, and rejects if an answer lacks an instance. Without EDNS, Consul would send only three. */
export async function sendDnsQueries(
  port: number,
  type: 'A' | 'SRV',
  names: readonly string[],
  count: number,
  concurrency: number,
): Promise<void> {
  const additionals = [{ type: 'OPT', name: '.', udpPayloadSize: 4096 } as Answer]
  const queries = names.map((name) => encode({ questions: [{ name, type }], additionals }))
  const socket = createSocket('udp4')
  let sent = 0
  let received = 0
  const send = (): void => socket.send(queries[sent++ % queries.length] as Buffer)
  socket.on('message', (response) => {
    const answers = response.readUInt16BE(6)
    if (answers !== INSTANCES) socket.emit('error', new Error(`a DNS response has ${answers} answers`))
    else if (++received === count) socket.emit('done')
    else if (sent < count) send()
  })
  socket.connect(port, '127.0.0.1', () => Array.from({ length: concurrency }, send))
  await once(socket, 'done', { signal: AbortSignal.timeout(TIMEOUT_MS) }).finally(() => socket.close())
}
