import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { HearsayError } from '../errors.ts'

/** Where a node's certificate lies. All files are PEM. */
export interface TlsFiles {
  /** This node's certificate, then those of authorities between it and `ca`, if there are any. */
  readonly cert: string
  /** The private key of the certificate, without a passphrase. */
  readonly key: string
  /** Whoever has a certificate from this authority is let in: it should be the cluster's own. */
  readonly ca: string
}

/** What the files of {@link TlsFiles} hold, found to fit together. */
export interface Credentials extends TlsFiles {
  /** When the certificate ends, ms since 1970. */
  readonly expiresAt: number
}

const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/**
 * Reads the files, and refuses them whole if others would refuse the certificate.
 * @throws HearsayError ERR_BAD_CERTIFICATE saying which file is wrong, and how
 */
export function readCredentials(files: TlsFiles, now: number = Date.now()): Credentials {
  const [cert, key, ca] = [readPem(files.cert), readPem(files.key), readPem(files.ca)]
  const [own, ...between] = parseCertificates(cert, files.cert)
  const authorities = parseCertificates(ca, files.ca)
  if (own === undefined || authorities.length === 0) throw bad(own === undefined ? files.cert : files.ca, 'is empty')
  const [from, until] = [Date.parse(own.validFrom), Date.parse(own.validTo)]
  if (now < from) throw bad(files.cert, `is a certificate that begins only at ${own.validFrom}`)
  if (now >= until) throw bad(files.cert, `is a certificate that ended at ${own.validTo}: issue a new one`)
  if (!own.checkPrivateKey(parseKey(key, files.key))) throw bad(files.key, `is not the key of ${files.cert}`)
  if (!isIssued(own, between, authorities)) throw bad(files.cert, `was not issued by an authority of ${files.ca}`)
  return { cert, key, ca, expiresAt: until }
}

/** Whether a chain of issuers leads to one of the authorities. */
function isIssued(
  own: X509Certificate,
  between: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): boolean {
  let last = own
  for (let steps = 0; steps <= between.length; steps++) {
    const isIssuer = (one: X509Certificate): boolean => last.checkIssued(one) && last.verify(one.publicKey)
    if (authorities.some(isIssuer)) return true
    const next = between.find(isIssuer)
    if (next === undefined) return false
    last = next
  }
  return false
}

function parseCertificates(pem: string, file: string): X509Certificate[] {
  const blocks = pem.match(PEM) ?? []
  if (blocks.length === 0) throw bad(file, 'holds no certificate in PEM')
  try {
    return blocks.map((block) => new X509Certificate(block))
  } catch (error) {
    throw bad(file, 'holds a certificate that cannot be read', error)
  }
}

function parseKey(pem: string, file: string): ReturnType<typeof createPrivateKey> {
  try {
    return createPrivateKey(pem)
  } catch (error) {
    throw bad(file, 'holds no private key in PEM that can be read without a passphrase', error)
  }
}

function readPem(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch (error) {
    throw bad(file, `cannot be read (${(error as NodeJS.ErrnoException).code ?? 'unknown'})`, error)
  }
}

function bad(file: string, what: string, cause?: unknown): HearsayError {
  return new HearsayError('ERR_BAD_CERTIFICATE', `${file} ${what}`, { cause })
}
