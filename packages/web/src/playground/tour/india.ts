import { completeness, reach, reachInZone, sales } from './observers.ts'
import { heal, partition, range, rumor, type Stop } from './stop.ts'

/** Splits 60 people into six groups of ten. Each value of `shift` gives different groups. */
const meetings = (shift: number): number[][] =>
  range(0, 5).map((group) => range(0, 59).filter((person) => (Math.floor(person / 10) + shift * person) % 6 === group))

/** Part 3: case studies from India. */
export const INDIA: readonly Stop[] = [
  {
    id: 'whatsapp',
    title: 'WhatsApp: messages for offline phones',
    text: 'A phone in a village can lose its signal at any time. A messaging service therefore stores each message, and forwards it when the phone is back. In this model, the sender and the other phones of a group chat keep each message for a minute.',
    study: 'messaging',
    setup: {
      protocol: 'topics',
      nodes: 12,
      durationMs: 12_000,
      actions: [partition(1000, range(8, 11)), { at: 2000, kind: 'burst', node: 0, count: 15 }],
    },
    task: 'Four phones have no signal while 15 Diwali greetings are sent. Bring the signal back.',
    button: 'Restore the signal',
    change: { actions: [heal(5000)] },
    observers: [completeness],
  },
  {
    id: 'sharechat',
    title: 'ShareChat: gossip in your own language',
    text: 'A Tamil video matters most to the servers that have Tamil viewers. Each of the eight zones here stands for a language. If servers mostly call peers in their own zone, a video reaches its audience sooner. A few random calls still carry it everywhere.',
    study: 'regional-content',
    setup: rumor(20, {}, { nodes: 160, network: { zones: 8 } }),
    task: 'Keep four calls in five within the zone, and watch one zone fill first.',
    button: 'Prefer the same language',
    change: { settings: { preferZone: true } },
    observers: [reachInZone, reach],
  },
  {
    id: 'hotstar',
    title: 'Hotstar: warn viewers before they stall',
    text: 'During a cricket match, one viewer’s player notices that the network is congested, and warns the others to lower their video quality. The warning is useful only while they still have video in their buffers, which lasts for ten rounds here. A fifth of the packets are lost.',
    study: 'live-streaming',
    setup: rumor(10, {}, { nodes: 500, network: { loss: 0.2 } }),
    task: 'Raise the fanout, the number of peers that each player calls per round.',
    button: 'Call 4 peers per round',
    change: { settings: { fanout: 4 } },
    observers: [reach],
  },
  {
    id: 'flipkart',
    title: 'Flipkart: a sale without a coordinator',
    text: 'A flash sale has 100 phones in stock, and eight servers get 240 orders within a second. Each server sells while its copy of the count is above zero, but it hears of the others’ sales too late. With escrow, the servers divide the stock: each sells only its own share, and asks the others for more, which costs time and packets.',
    study: 'flash-sale',
    setup: {
      protocol: 'sale',
      nodes: 8,
      durationMs: 10_000,
      settings: { units: 100, escrow: false },
      actions: range(0, 7).map((node) => ({ at: 4000, kind: 'burst', node, count: 30 })),
    },
    task: 'The servers sell phones that do not exist. Give each server its own share.',
    button: 'Divide the stock',
    change: { settings: { escrow: true } },
    observers: [sales],
  },
  {
    id: 'aarogya-setu',
    title: 'Aarogya Setu: gossip without the internet',
    text: 'Phones can exchange a health alert over Bluetooth, but only with phones nearby. These 60 people stand in six separate groups, so an alert stays in its group. When people move, their phones carry the alert along, although the network is never connected as a whole.',
    study: 'contact-tracing',
    setup: rumor(
      24,
      { mode: 'push-pull', fanout: 3 },
      { nodes: 60, actions: [partition(0, ...meetings(0)), { at: 0, kind: 'publish', node: 0 }] },
    ),
    task: 'Let the people move on, and form new groups.',
    button: 'Mix the groups',
    change: { actions: [partition(6000, ...meetings(1))] },
    observers: [reach],
  },
]
