import { createServer, type Server } from 'node:http'

/**
 * An HTTP server that responds with its port. It keeps serving while its health check fails or its agent is down, so
 * that only service discovery can take it out of a proxy.
 */
export class Backend {
  readonly port: number
  /** Whether `/health` succeeds. */
  isHealthy = true
  readonly #server: Server

  constructor(port: number) {
    this.port = port
    this.#server = createServer(({ url }, response) => {
      response.statusCode = url === '/health' && !this.isHealthy ? 500 : 200
      response.end(url === '/metrics' ? `backend_port ${port}\n` : String(port))
    }).listen(port, '127.0.0.1')
  }

  get healthUrl(): string {
    return `http://127.0.0.1:${this.port}/health`
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }
}
