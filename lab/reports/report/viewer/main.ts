import type { TimelineData } from '../page/timeline.ts';
import { unpack } from './unpack.ts';
import { Viewer } from './viewer.ts';

const timeline = await unpack<TimelineData>('timeline');
new Viewer(timeline).start();
