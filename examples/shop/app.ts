import { type FastifyBaseLogger, type FastifyInstance, fastify } from 'fastify'
import type { HearsayNode } from 'hearsay'
import { createAdapter } from 'hearsay/socket.io'
import { Server } from 'socket.io'
import type { Shop } from './shop.ts'

/** Creates the HTTP routes, and a socket.io server that sends each change of a cart to the customer's devices. */
export function createApp(node: HearsayNode, shop: Shop, logger: FastifyBaseLogger): FastifyInstance {
  const app = fastify({ loggerInstance: logger })
  // Without long polling, the load balancer needs no sticky sessions.
  const io = new Server(app.server, { adapter: createAdapter(node), transports: ['websocket'] })
  io.on('connection', (socket) => void socket.join(`customer:${socket.handshake.auth['customer']}`))

  app.get('/products', async () => ({ products: await shop.products(), deal: shop.deal() }))
  app.get<{ Params: { customer: string } }>('/carts/:customer', ({ params }) => shop.cart(params.customer))
  app.post<{ Params: { customer: string; id: string } }>('/carts/:customer/:id', async ({ params }, reply) => {
    const waitMs = await shop.throttle(params.customer)
    if (waitMs > 0) {
      reply.header('retry-after', Math.ceil(waitMs / 1000))
      return reply.code(429).send({ message: 'Too many requests' })
    }
    if (!(await shop.products()).some(({ id }) => id === params.id))
      return reply.code(404).send({ message: 'No such product' })
    const cart = await shop.addToCart(params.customer, params.id)
    io.to(`customer:${params.customer}`).emit('cart', cart)
    return cart
  })

  app.delete('/admin/product-cache', async (_request, reply) => reply.code(204).send(await shop.invalidateProducts()))
  app.put<{ Params: { name: string }; Body: boolean }>(
    '/admin/flags/:name',
    { schema: { body: { type: 'boolean' } } },
    async ({ params, body }, reply) => {
      await shop.setFlag(params.name, body)
      return reply.code(204).send()
    },
  )
  return app
}
