// Runs one case on a member whose heap its parent has set, and prints the outcomes.
import { CommandRefused, defineStateMachine, stream, table } from 'kontiki';
import { start } from 'kontiki/service';

/** A track takes 0.7 kB as it is stored, and 7.4 kB once it is decoded. */
const points = Array.from({ length: 100 }, (_, at) => [at, 7]);
const collect = (db) => db.tracks.scan().toArray().length;
/** A handler may keep these, but the heap has no room for a copy of them. */
const some = (db) => db.tracks.scan({ limit: 6000 }).toArray();

const machine = defineStateMachine({
  tables: { tracks: table((track) => track.id), prices: table((price) => price.id) },
  events: { exported: stream() },
  commands: {
    add(db, from) {
      for (let id = from; id < from + 500; id += 1) db.tracks.put({ id, points });
    },
    collectInCommand: collect,
    returnSome: some,
    emitSome: (db, _input, meta) => meta.emit('exported', some(db)),
    refuseSome(db) {
      throw new CommandRefused('these are in the way', some(db));
    },
  },
  queries: {
    collect,
    lookUp: (db) => Array.from({ length: 1e5 }, (_, at) => db.tracks.get(at % 500)).length,
    sum: (db) => db.tracks.scan().reduce((sum, track) => sum + track.points.length, 0),
    sumPages(db) {
      let [sum, cursor] = [0, null];
      do {
        const page = db.tracks.page({ limit: 500, cursor });
        [sum, cursor] = [sum + page.rows.length, page.cursor];
      } while (cursor !== null);
      return sum;
    },
    price(db) {
      let misses = 0;
      for (const track of db.tracks.scan({ limit: 20_000 }))
        for (const [id] of track.points) misses += db.prices.get(id) === undefined;
      return misses;
    },
    tracks: (db, from) => db.tracks.list({ from, limit: 300 }),
  },
});

const service = await start({ temporary: true, module: { machine }, node: { requestTimeoutMs: 200_000 } });
const api = machine.bind(service.machine());
const outcomeOf = (call) => call.catch(({ name, reason }) => `${name} ${reason}`);

const cases = {
  async handlers() {
    const outcomes = {};
    for (const name of ['sum', 'sumPages', 'collect', 'lookUp', 'collectInCommand'])
      outcomes[name] = await outcomeOf(api[name]());
    outcomes.price = (await api.price.watch().next()).value;
    return outcomes;
  },
  async outputs() {
    const outcomes = [];
    for (const name of ['returnSome', 'emitSome', 'refuseSome']) outcomes.push(await outcomeOf(api[name]()));
    return outcomes;
  },
  async watches() {
    const held = [];
    for (let from = 0; from < 40; from += 1) held.push(await outcomeOf(api.tracks.watch(from).next()));
    return held.map((next) => next.value?.length ?? next);
  },
};

for (let from = 0; from < Number(process.argv[3]); from += 500) await api.add(from);
console.log(JSON.stringify(await cases[process.argv[2]]()));
await service.close();
