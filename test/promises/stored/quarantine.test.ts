import { join } from 'node:path';
import { recoverCluster } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { Recording } from '../recordings.ts';

const recording = new Recording('0.5.0', 'additions');

it.for([
  { name: 'storage', group: 'default', folder: 'damaged-1', quarantined: [] },
  { name: 'host', group: 'stamps', folder: '', quarantined: ['stamps'] },
])(
  'the quarantined log of a $name of 0.5.0 can be recovered',
  async ({ name, group, folder, quarantined }) => {
    const { account } = await recoverCluster({
      survivors: [join(recording.copyOf(name), folder)],
      quarantined,
      group,
      members: [{ id: 'a', address: 'a:1' }],
      out: join(temporaryFolder(), 'out'),
    });
    expect(account).toMatchObject(recording.recorded[name]);
  },
);
