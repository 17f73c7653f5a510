import { expect, it } from 'vitest';
import { Deployments, FIRST, step, stepsIn } from './deployments.ts';

const TEXT = "-- migrate:up\r\nSELECT 'Zürich';\r\n-- migrate:down\r\nSELECT 2;\r\n";
/** The hash that release 0.11.0 stored for this text in each of the forms below. */
const STORED_HASH = '104455201b546103085849ac245c478965654c7bf6d09c3bbc1d0c07d2395de9';

const FORMS = [
  ['UTF-16LE', (text) => Buffer.from(`\ufeff${text}`, 'utf16le'), 'save it as UTF-8'],
  ['UTF-16BE', (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(), 'save it as UTF-8'],
  ['UTF-16LE without a mark', (text) => Buffer.from(text, 'utf16le'), 'save it as UTF-8'],
  ['UTF-16BE without a mark', (text) => Buffer.from(text, 'utf16le').swap16(), 'save it as UTF-8'],
  ['UTF-8 with a final Ctrl-Z', (text) => Buffer.from(`${text}\x1a`), 'Ctrl-Z (U+001A): delete it'],
] as const;

it.each([TEXT, `\ufeff${TEXT}`, TEXT.replaceAll('\r', '')])('the converted file %j keeps its hash', (text) =>
  expect(stepsIn({ '1.sql': text }).current).toMatchObject([{ hash: STORED_HASH, refusal: null }]),
);

it.each(FORMS)('a file in %s is refused, and its folder has the same steps', (_, save, remedy) =>
  expect(stepsIn({ '1.sql': save(TEXT), 'seed.sql': step('seed') }).current).toMatchObject([
    { name: '1.sql', refusal: expect.stringContaining(remedy) },
  ]),
);

it.each(FORMS)('an applied file in %s causes only a warning, until it is converted', (_, save, remedy) =>
  Deployments.play(async (cluster) => {
    cluster.ids = ['n1'];
    const files = { '1.sql': FIRST, '2.sql': step('a') };
    const identities = async () =>
      (await cluster.client().execute('SELECT identities FROM kontiki_migrations WHERE position = 2')).rows;
    await cluster.deploy(files);
    const before = await identities();
    await cluster.deploy({ ...files, '2.sql': save(step('a')), '3.sql': step('b') });
    expect(cluster.status.warnings).toEqual([expect.stringMatching(/^the applied migration 2.sql /)]);
    expect(cluster.status.warnings[0]).toContain(remedy);
    await cluster.deploy({ ...files, '3.sql': step('b') });
    expect([cluster.status.warnings, await cluster.runs(), await identities()]).toEqual([
      [],
      ['a', 'b'],
      before,
    ]);
  }),
);

it("drizzle-kit's journal must be UTF-8 too", () =>
  expect(() => stepsIn({ 'meta/_journal.json': Buffer.from('\ufeff{"entries":[]}', 'utf16le') })).toThrow(
    'meta/_journal.json has invalid UTF-8 in line 1: save it as UTF-8',
  ));
