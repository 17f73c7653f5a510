// Applies a fixed log to a defined state machine of the build, and prints all that is stored or compared, as JSON.
// Never change the definition or the calls: add a new program for a new format.
import { createHash } from 'node:crypto';
import { msgpackCodec } from '../../dist/src/common/codec/command-codec.js';
import { callOf } from '../../dist/src/definition/caller/call-sender.js';
import { planOfDefinition } from '../../dist/src/definition/define.js';
import {
  CommandRefused,
  cell,
  defineStateMachine,
  encodeItems,
  hooks,
  stream,
  table,
} from '../../dist/src/index.js';
import { TimedState } from '../../dist/src/node/time/timed-state.js';
import { AppliedVersions } from '../../dist/src/node/versions/applied-versions.js';
import { encodeActivation, parseActivation } from '../../dist/src/storage/library-format.js';

const circular = {};
circular.self = circular;
/** These values are made by a handler, so no codec has seen them. */
const made = {
  surrogates: () => ({ id: 'a\uD83D', text: '\uDE00b' }),
  undefinedField: () => ({ id: 'u', gone: undefined, list: [undefined] }),
  nan: () => ({ id: 'nan', value: new Float64Array(BigUint64Array.of(0xfff8000000000123n).buffer)[0] }),
  withoutPrototype: () => Object.assign(Object.create(null), { id: 'bare' }),
  instance: () => ({ id: 'x', 'a b': [new Map()] }),
  function: () => ({ id: 'x', run() {} }),
  proto: () => JSON.parse('{ "id": "x", "__proto__": 1 }'),
  surrogateName: () => ({ id: 'x', '\uD83D': 1 }),
  mark: () => ({ id: 'x', text: `\uFEFF${'a'.repeat(62)}` }),
  hole: () => ({ id: 'x', list: new Array(1) }),
  invalidDate: () => ({ id: 'x', at: new Date(Number.NaN) }),
  bigint: () => ({ id: 'x', value: 2n ** 4095n }),
  circular: () => ({ id: 'x', circular }),
  largeRow: () => ({ id: 'x', text: 'a'.repeat(2 ** 20) }),
  largeKey: () => ({ id: 'a'.repeat(1023) }),
  invalidKey: () => ({ id: Number.NaN }),
  noRow: () => null,
};

const definition = defineStateMachine({
  replicate: 'commands',
  tables: { rows: table((row) => row.id, { text: (row) => row.text }), Total: cell(0), empty: cell(1) },
  events: { seen: stream() },
  commands: {
    put: (db, row) => db.rows.put(row),
    make: (db, name) => db.rows.put(made[name]()),
    list: (db, range) => db.rows.list(range).map(({ id }) => id),
    add(db, amount) {
      if (db.Total.set(db.Total.get() + amount) < 0) throw new CommandRefused('too low', { amount });
    },
    large: () => 'a'.repeat(2 ** 20),
    remind(_db, [id, delayMs, keys], { timers, emit, stamp, time, index, version }) {
      timers.set('ring', id, delayMs);
      return emit('seen', { stamp, time, index, version }, { keys });
    },
    later() {},
  },
  timers: { ring: (db, id, { stamp }) => void db.rows.put({ id, stamp }) },
  queries: { row: (db, id) => db.rows.get(id) },
  versions: { 2: { commands: ['later'], retired: ['large'] } },
  idempotencyMs: 60_000,
});

const codec = msgpackCodec();
const machine = definition.create();
const plugin = machine[hooks][Symbol.for('kontiki.plugin')];
const versions = new AppliedVersions(machine[hooks], plugin);
const timed = new TimedState(machine[hooks], versions, plugin.timers);
const hex = (bytes) => Buffer.from(bytes).toString('hex');
const encode = (...call) => codec.encode(callOf(planOfDefinition(definition), ...call).envelope);
const lines = [];
let index = 0;
const next = () => ({ index: ++index, term: 1 });

async function activate(version) {
  const stamp = { time: 1_767_225_600_000, seed: 'ab'.repeat(32) };
  const manifest = versions.manifests.manifestOf(version);
  const record = encodeActivation({ format: 3, stateMachine: version, stamped: true, stamp, manifest });
  lines.push({
    activation: hex(record),
    feature: [...versions.manifests.features({ stateMachine: { min: version, max: version } }).keys()][0],
  });
  await versions.apply(next(), parseActivation(record));
}

function apply(bytes) {
  try {
    const result = timed.apply(machine, codec.decode(bytes), next());
    lines.push({ command: hex(bytes), result: hex([...encodeItems([result])][1]) });
  } catch (error) {
    if (!(error instanceof CommandRefused)) throw error;
    lines.push({ command: hex(bytes), refusal: error.message, details: error.details });
  }
}

function record(elapsedMs) {
  timed.applyRecord(next(), { elapsedMs, settings: { cluster: 'golden', streams: timed.events.declared } });
  const rows = [...timed.timers.freeze(), ...timed.events.freeze()].map(
    ([key, bytes]) => `${key} ${hex(bytes)}`,
  );
  lines.push({
    digest: machine[hooks].digest(),
    snapshot: hex(Buffer.concat([...machine.snapshot()])),
    rows: rows.sort(),
  });
}

await activate(1);
record(0);
const numbers = [0, -0, 127, 128, 2 ** 31, -1, 0.1, Infinity, Number.NaN, 0n, -(2n ** 70n)];
const texts = ['', '\0é€😀', '\uFEFFshort', 'é'.repeat(70), `${'a'.repeat(70)}\uD83D`];
apply(encode('put', { id: [-1.5, 'a\0'], z: null, a: true, 2: false, 1: numbers, constructor: texts }));
apply(
  encode('put', {
    id: -0,
    text: '😀',
    at: [new Date(-1), new Date(2 ** 42)],
    bytes: [Uint8Array.of(255), Buffer.of(0)],
  }),
);
apply(encode('put', { id: '\uFFFF', text: '\uFFFF' }));
for (const name of Object.keys(made)) apply(encode('make', name));
for (const range of [{}, { index: 'text' }, { limit: -1 }, { from: null }]) apply(encode('list', range));
for (const [amount, key] of [[5, 'a'], [5, 'a'], [6, 'a'], [-9, 'b'], [9], [-9, 'b']])
  apply(encode('add', amount, key));
apply(encode('put', { id: 'h', b: [1], a: new Date(1) }, 'c'));
apply(encode('large', undefined, 'd'));
apply(encode('later'));
for (const input of [
  ['t', 100, ['k']],
  [7, 100],
  ['t', 'soon'],
  ['t', 1, 'k'],
  ['t', 1, [7]],
])
  apply(encode('remind', input));
for (const raw of [null, [2, 'add', 1], [1, 'add', 1, '', 0, 1]]) apply(codec.encode(raw));
for (const query of [encode('row', 'u'), encode('row', null), encode('other')])
  lines.push({ query: hex(query), answer: hex(codec.encode(machine.query(codec.decode(query)))) });
record(0);
await activate(2);
apply(encode('later'));
apply(encode('large'));
record(60_010);
for (let id = 0; id < 3000; id += 1)
  timed.apply(machine, codec.decode(encode('put', { id, text: 'a'.repeat(30) })), next());
const chunks = [...machine.snapshot()];
lines.push({
  frames: chunks.map(({ length }) => length),
  sha256: createHash('sha256').update(Buffer.concat(chunks)).digest('hex'),
});
for (const range of ['a', { where: 1 }]) apply(encode('list', range));

// The snapshots that are given as arguments must restore to the states that they were taken of.
for (const snapshot of process.argv.slice(2)) {
  await machine.restore([Buffer.from(snapshot, 'hex')], { version: 1 });
  lines.push({ restored: machine[hooks].digest() });
}
console.log(JSON.stringify(lines));
