import { expect, it } from 'vitest';
import { deadTask } from '../rows/office-operator.ts';
import { withDesk } from './desk.ts';

const fill = async (api, count, stepOf) => {
  for (let from = 0; from < count; from += 500)
    await api.steps(Array.from({ length: 500 }, (_, at) => stepOf(from + at)));
};

it('a filter and a preview take bounded steps, and report their progress', () =>
  withDesk(async ({ api, inspector }) => {
    await fill(api, 9000, (at) => [
      'put',
      deadTask(`t${10_000 + at}`, at % 8000 === 500 ? { error: 'rare' } : {}),
    ]);
    const [listed, surveyed] = [[], []];
    const { tasks } = await inspector.tasks({ table: 'mail', error: 'rare' }, ({ examined }) =>
      listed.push(examined),
    );
    expect(tasks.map(({ id }) => id)).toEqual(['t10500', 't18500']);
    expect(
      await inspector.survey({ table: 'mail' }, ({ examined }) => surveyed.push(examined)),
    ).toMatchObject({
      matching: 9000,
      errors: [{ count: 8998 }, { count: 2, id: 't10500' }],
    });
    expect([listed, surveyed]).toEqual([
      [4000, 8000],
      [4000, 8000],
    ]);
  }));

it('the busiest groups are found among more groups than are visited', () =>
  withDesk(async ({ api, inspector }) => {
    await api.addMany([9, { group: 'g1' }]);
    expect(await inspector.describe('groups', { table: 'mail' })).toMatchObject({ isExact: true });
    await fill(api, 7000, (at) => ['add', 0, { group: `g${10_000 + at}` }]);
    await api.addMany([30, { group: 'g16501' }]);
    const { busiest, isExact } = await inspector.describe('groups', { table: 'mail' });
    expect([isExact, busiest.slice(0, 2)]).toMatchObject([
      false,
      [
        { group: 'g16501', waiting: 31 },
        { group: 'g1', waiting: 9 },
      ],
    ]);
  }));
