// The definition of the case `leases`. A lease owns the shards that were taken through it.
import { CommandRefused, defineStateMachine, table } from 'kontiki';

interface Shard {
  readonly id: number;
  readonly lease: number;
}

export const machine = defineStateMachine({
  tables: { shards: table((shard: Shard) => shard.id, { lease: (shard) => shard.lease }) },
  commands: {
    take(db, ids: readonly number[], { lease }) {
      if (lease === null) throw new CommandRefused('a shard needs a lease');
      for (const id of ids) db.shards.put({ id, lease });
    },
  },
  leaseEnded(db, lease) {
    for (const { id } of db.shards.scan({ index: 'lease', prefix: [lease] })) db.shards.delete(id);
  },
});

export const MODULE = new URL(import.meta.url);
