import { snapshotPolicy } from 'kontiki';

export const node = () => ({ snapshots: snapshotPolicy({ entries: 5000, keepEntries: 10 }) });
