// Encoded values whose decoded forms are large, for the tests of the heap. They are built as bytes, because a test could not hold
// some of the values.

const hex = (text) => Buffer.from(text.replaceAll(' ', ''), 'hex');
const text = (value) => Buffer.concat([Buffer.of(0xa0 + Buffer.byteLength(value)), Buffer.from(value)]);
const header = (tag, count) => Buffer.from([tag, count >>> 24, count >>> 16, count >>> 8, count]);
const int = (value) => header(0xce, value);
const object = (keys, value = hex('01')) =>
  Buffer.concat([header(0xdf, keys.length), ...keys.flatMap((key) => [text(key), value])]);
const names = (count, from = 0) => Array.from({ length: count }, (_, at) => `f${(from + at).toString(36)}`);

/** Returns an array of `count` items. `item` is their encoding, or makes it from the position. */
export function arrayOf(count, item) {
  const items =
    typeof item === 'function'
      ? Buffer.concat(Array.from({ length: count }, (_, at) => item(at)))
      : Buffer.alloc(count * item.length, item);
  return Buffer.concat([header(0xdd, count), items]);
}

const many = (item) => (count) => arrayOf(count, item);
const ticket = (at) =>
  Buffer.concat([
    hex('de 0006'),
    text('id'),
    int(at),
    text('title'),
    text(`Ticket number ${at}`),
    text('isOpen'),
    hex('c3'),
    text('price'),
    hex('cb 4029 0000 0000 0001'),
    text('tags'),
    hex('92'),
    text('red'),
    text('blue'),
    text('at'),
    hex('d6 ff 6000 0000'),
  ]);

/** Data that programs really send. Each function takes the number of items. */
export const ordinary = {
  'small numbers': many(hex('01')),
  pairs: many(hex('92 01 02')),
  'empty arrays': many(hex('90')),
  'empty objects': many(hex('de 0000')),
  points: many(object(['x', 'y'])),
  tickets: many(ticket),
  'objects of 12 fields': many(object(names(12))),
  'objects of 30 fields': many(object(names(30))),
  'short texts': many((at) => text(`id${at}`)),
  bigints: many(hex('d3 0000 0000 0000 0001')),
  'counts by status code': many(object(['200', '404'])),
  'empty buffers': many(hex('c4 00')),
};

/** Values that take the most for their size. */
export const extreme = {
  'empty objects of one byte': many(hex('80')),
  'objects with one high index': many(object(['1023'])),
  'objects with two high indexes': many(object(['1023', '2500'])),
  'objects with distant indexes': many(object(['2024', '2025', '4000000000'])),
  'objects with different names': many((at) => object(names(1, at))),
  'objects whose last name differs': many((at) => object([...names(17), `g${at}`])),
  'objects with 3,000 classes': many((at) => object(names(1, at % 3000))),
  'objects of 20 fields': many(object(names(20))),
  'one object with many names': (count) => object(names(count)),
  'one object with many indexes': (count) => object(Array.from({ length: count }, (_, at) => String(at))),
  'one object with scattered indexes': (count) =>
    object(Array.from({ length: count }, (_, at) => String(at * 13))),
  'one object with distant indexes': (count) =>
    object(Array.from({ length: count }, (_, at) => String(5000 + at * 1009))),
  'fractions among arrays': many(hex('92 cb 4029 0000 0000 0001 90')),
  'short fractions': many(hex('92 ca 4149 0001 c0')),
  'texts after a short fraction': (count) =>
    Buffer.concat([hex('92 ca 4149 0001'), arrayOf(count, (at) => text(`thirteen ${1e4 + at}`))]),
  'texts beyond Latin-1': many((at) => text(`€ and ${at} more`)),
  'deep arrays': (count) => arrayOf(Math.ceil(count / 100), hex(`${'91'.repeat(200)}01`)),
  'deep arrays of data': many(hex(`${'91'.repeat(50)}90`)),
  dates: many(hex('d4 ff 00')),
  'typed arrays': many(hex('d4 74 01')),
  'buffers of 64 bytes': many(hex(`c4 40 ${'00'.repeat(64)}`)),
  'empty sets': many(hex('d4 73 00 90')),
  'one set': (count) => Buffer.concat([hex('d4 73 00'), arrayOf(count, int)]),
  errors: many(Buffer.concat([hex('d4 65 00 93'), text('Error'), text('no'), hex('c0')])),
  'aggregate errors': many(
    Buffer.concat([hex('d4 65 00 93'), text('AggregateError'), text('一二三四五六七八九十'), hex('c0')]),
  ),
  'regular expressions': many((at) => Buffer.concat([hex('d4 78 00 92'), text(`a${at}`), text('')])),
  'wide bigints': many(hex('d4 42 01')),
};

/** Draws a kind of data, and returns a function that makes its instances from their positions. */
export function drawShape(seed) {
  let state = Math.imul(seed, 0x9e3779b1) >>> 0 || 1;
  const below = (end) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) % end;
  };
  const pick = (items) => items[below(items.length)];
  const leaves = [
    () => null,
    (at) => at % 100,
    (at) => at + 0.5,
    (at) => (at % 2 === 0 ? at + 0.5 : null),
    (at) => 2n ** 62n + BigInt(at),
    (at) => `text number ${at}`,
    (at) => `€${at}`.padEnd(80, 'x'),
    (at) => new Date(at),
    (at) => Buffer.alloc(at % 70),
  ];
  const keys = [
    (_, field) => `f${field}`,
    (at, field) => `own${at}-${field}`,
    (at, field) => `some${(at * 31 + field) % 3000}`,
    (_, field) => String(field),
    (_, field) => String(1000 + 900 * field),
    (at, field) => String((at % 1000) + 25 * field),
    (at, field) => (field % 2 === 0 ? `g${field}` : String((at + field) % 1024)),
  ];
  const draw = (depth) => {
    const kind =
      depth === 3 ? 'leaf' : pick(depth === 0 ? ['array', 'object'] : ['leaf', 'leaf', 'array', 'object']);
    if (kind === 'leaf') return pick(leaves);
    const length = pick(depth === 0 ? [0, 1, 2, 5, 12, 19, 30, 200] : [0, 1, 1, 2, 3]);
    const part = draw(depth + 1);
    if (kind === 'array') return (at) => Array.from({ length }, (_, item) => part(at * length + item));
    const [keyOf, isOptional, isShuffled] = [pick(keys), below(2) === 0, below(2) === 0];
    return (at) => {
      const fields = Array.from({ length }, (_, field) => [below(1000), field]).filter(
        () => !isOptional || below(2) === 0,
      );
      if (isShuffled) fields.sort(([a], [b]) => a - b);
      // An object without a prototype has no hidden classes that the measured ones could share.
      const object = Object.assign(Object.create(null), { [2 ** 30]: 0 });
      delete object[2 ** 30];
      for (const [, field] of fields) object[keyOf(at, field)] = part(at + field);
      return object;
    };
  };
  return draw(0);
}
