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

/** Values that take the most for their size, or that `ValueUnpacker` leaves to msgpackr. */
export const extreme = {
  'empty objects of one byte': many(hex('80')),
  'objects with one high index': many(object(['1023'])),
  'objects with two high indexes': many(object(['1023', '2500'])),
  'objects with distant indexes': many(object(['2024', '2025', '4000000000'])),
  'objects with numbers as keys': many(hex('82 cd03ff 01 cd09c4 01')),
  'objects with fractions as keys': many(hex('81 ca447fc000 01')),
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
  dates: many(hex('d4 ff 00')),
  'typed arrays': many(hex('d4 74 01')),
  'buffers of 64 bytes': many(hex(`c4 40 ${'00'.repeat(64)}`)),
  'empty sets': many(hex('d4 73 00 90')),
  'one set': (count) => Buffer.concat([hex('d4 73 00'), arrayOf(count, int)]),
  'sets of the characters of a text': many(Buffer.concat([hex('d4 73 00'), text('一二三四五六七八九十')])),
  errors: many(Buffer.concat([hex('d4 65 00 93'), text('Error'), text('no'), hex('c0')])),
  'errors without parts': many(hex('d4 65 00 90')),
  'aggregate errors': many(
    Buffer.concat([hex('d4 65 00 93'), text('AggregateError'), text('一二三四五六七八九十'), hex('c0')]),
  ),
  'regular expressions': many((at) => Buffer.concat([hex('d4 78 00 92'), text(`a${at}`), text('')])),
  'wide bigints': many(hex('d4 42 01')),
};
