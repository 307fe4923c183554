import { writeFileSync } from 'node:fs'
import type { CertificateAuthority } from '../support/certificates.ts'
import { freePorts } from '../support/free-ports.ts'
import { HearsayAgent } from '../support/hearsay-agent.ts'
import { Alertmanager } from './alertmanager.ts'

/** Two real Alertmanagers that gossip over TLS, and a hearsay agent that joins them. */
export class TlsCluster {
  readonly alertmanagers: readonly [Alertmanager, Alertmanager]
  readonly hearsay: HearsayAgent

  private constructor(alertmanagers: readonly [Alertmanager, Alertmanager], hearsay: HearsayAgent) {
    this.alertmanagers = alertmanagers
    this.hearsay = hearsay
  }

  static async start(program: string, authority: CertificateAuthority): Promise<TlsCluster> {
    const [a, b, c, d, port = 0, httpPort = 0] = (await freePorts(6)) as [number, number, number, number]
    const first = new Alertmanager({ program, port: a, webPort: b, flags: await tlsFlags('first', authority) })
    const peer = first.address
    const second = new Alertmanager({ program, port: c, webPort: d, peer, flags: await tlsFlags('second', authority) })
    const { cert, key, ca } = await authority.issue('hearsay')
    const tls = [`cert=${cert}`, `key=${key}`, `ca=${ca}`].flatMap((pair) => ['--tls', pair])
    const args = ['--dialect', 'alertmanager', '--transport', 'alertmanager-tls', ...tls]
    const cluster = new TlsCluster([first, second], new HearsayAgent({ name: 'hearsay', port, httpPort, args }))
    try {
      await first.start()
      await second.start()
      await cluster.hearsay.start(first.address)
      return cluster
    } catch (error) {
      await cluster.stop()
      throw error
    }
  }

  /** The addresses that every member should know. */
  get addresses(): string {
    return [...this.alertmanagers, this.hearsay]
      .map(({ address }) => address)
      .sort()
      .join()
  }

  async stop(): Promise<void> {
    await Promise.all([...this.alertmanagers, this.hearsay].map((agent) => agent.kill().catch(() => {})))
  }
}

async function tlsFlags(name: string, authority: CertificateAuthority): Promise<readonly string[]> {
  const { cert, key, ca } = await authority.issue(name)
  const own = { cert_file: cert, key_file: key }
  const config = {
    tls_server_config: { ...own, client_ca_file: ca, client_auth_type: 'RequireAndVerifyClientCert' },
    tls_client_config: { ...own, ca_file: ca },
  }
  const file = authority.path(`${name}.yml`)
  writeFileSync(file, JSON.stringify(config)) // JSON is valid YAML
  return [`--cluster.tls-config=${file}`]
}
