import { createSocket } from 'node:dgram'

// A UDP echo server: the baseline cost of handling a packet in Node.js. Written in plain JavaScript so that it runs
// without a build: node echo-server.mjs PORT
const socket = createSocket('udp4')
socket.on('message', (bytes, remote) => socket.send(bytes, remote.port, remote.address))
socket.bind(Number(process.argv[2]), '127.0.0.1', () => socket.setRecvBufferSize(4 << 20))
