// A member whose own callers write as fast as it answers them.
import { type Service, type ServiceOptions, start } from 'kontiki/service';
import { serveParent } from '../support/ipc.ts';
import { MODULE, machine, orderOf } from './machine.ts';

export type MemberRequest =
  { readonly kind: 'open'; readonly options: ServiceOptions } | { readonly kind: 'count' };

export interface MemberReply {
  readonly writes: number;
  readonly isLeader: boolean;
}

const CALLERS = 128;
const ROWS = 100_000;

let service: Service;
let writes = 0;

async function keepWriting(): Promise<never> {
  const api = machine.bind(service.machine());
  for (;;)
    if (
      await api.save(orderOf(Math.floor(Math.random() * ROWS), writes)).then(
        () => true,
        () => false,
      )
    )
      writes += 1;
}

serveParent<MemberRequest>(async (request): Promise<MemberReply> => {
  if (request.kind === 'open') {
    service = await start({ module: MODULE, ...request.options });
    for (let caller = 0; caller < CALLERS; caller += 1) void keepWriting();
  }
  const own = (await service.metrics.nodes()).find(({ group }) => group === 'machine');
  return { writes, isLeader: own?.metrics().raft_is_leader === 1 };
});
