// An election by terms over TCP. The bug: a member stores its term, but not its vote.
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { load, save } from './files.mjs';

export function app({ id }, { world, directory }) {
  const file = `${directory}/term.json`;
  let { term, votedFor } = load(file, { term: 0 });
  let [role, timer] = ['follower', undefined];
  const store = () => save(file, world.fixed ? { term, votedFor } : { term });

  const peers = new Map();
  function send(to, type) {
    if (!peers.has(to)) {
      const socket = connect(7000, `${to}.test`);
      peers.set(
        to,
        socket.on('error', () => {}).on('close', () => peers.delete(to)),
      );
    }
    peers.get(to).write(`${JSON.stringify({ type, term, from: id })}\n`);
  }
  function broadcast(type) {
    for (const to of ['w1', 'w2', 'w3']) if (to !== id) send(to, type);
  }
  function awaitLeader() {
    clearTimeout(timer);
    timer = setTimeout(campaign, 300 + Math.random() * 300);
  }
  function campaign() {
    [term, votedFor, role] = [term + 1, id, 'candidate'];
    store();
    broadcast('ask');
    awaitLeader();
  }
  function enter(newTerm) {
    if (role === 'leader') awaitLeader();
    [term, votedFor, role] = [newTerm, undefined, 'follower'];
    store();
  }
  function receive(message) {
    if (message.term < term) return;
    if (message.term > term) enter(message.term);
    if (message.type === 'heartbeat') {
      role = 'follower';
      awaitLeader();
    } else if (message.type === 'ask' && (votedFor ?? message.from) === message.from) {
      votedFor = message.from;
      store();
      send(message.from, 'vote');
      awaitLeader();
    } else if (message.type === 'vote' && role === 'candidate') {
      role = 'leader';
      clearTimeout(timer);
      world.elected.push({ term, id });
      broadcast('heartbeat');
    }
  }

  createServer((socket) => {
    socket.on('error', () => {});
    createInterface({ input: socket })
      .on('error', () => {})
      .on('line', (line) => line.endsWith('}') && receive(JSON.parse(line)));
  }).listen(7000);
  setInterval(() => role === 'leader' && broadcast('heartbeat'), 100);
  awaitLeader();
}
