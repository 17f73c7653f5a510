import { VirtualCluster } from '../../support/virtual-cluster.ts';

/**
 * Runs a script on replicas whose handlers take virtual time. `define` gets a function `spend(ms)`, which stands for
 * synchronous work: the replica's clock advances, and it handles no timer or message until the others have caught up.
 */
export function withBusyCluster({ define, size = 3, latencyMs = 1, options = {} }, script): Promise<void> {
  const cluster = new VirtualCluster();
  cluster.options = options;
  const shared = cluster.clock;
  const clocks = new Map();
  cluster.ids = Array.from({ length: size }, (_, at) => `n${at + 1}`);

  const optionsOf = (id) => {
    const clock = blockableClock(shared);
    clocks.set(id, clock);
    const transport = cluster.network.transport(id);
    const send = transport.send.bind(transport);
    // The cluster's network adds the last millisecond.
    transport.send = (envelope) =>
      shared.setTimer(clock.now() - shared.now() + latencyMs - 1, () =>
        clocks.get(envelope.to.id)?.deliver(() => send(envelope)),
      );
    const platform = { clock, random: cluster.clientPlatform.random.stream(id) };
    return { transport, platform, forwardProposals: true, stateMachine: define(clock.spend, clock).create() };
  };
  return cluster.play(async () => {
    await cluster.startAll(optionsOf);
    await script(cluster, (node) => define().bind(node));
    await cluster.close();
  });
}

function blockableClock(shared) {
  let busyUntil = 0;
  const now = () => Math.max(shared.now(), busyUntil);
  // Callbacks run in the order in which they became due, as in an event loop.
  const due = [];
  const runWhenFree = () => {
    if (now() - shared.now() < 0.001) {
      due[0].callback?.();
      due.shift();
    }
    if (due.length > 0) shared.setTimer(now() - shared.now(), runWhenFree);
  };
  const setTimer = (delayMs, callback) => {
    const timer = { callback };
    shared.setTimer(now() - shared.now() + delayMs, () => due.push(timer) === 1 && runWhenFree());
    return { timer };
  };
  return {
    now,
    setTimer,
    wall: () => shared.wall() + now() - shared.now(),
    clearTimer({ timer }) {
      timer.callback = null;
    },
    /** Queues a message that has arrived now. */
    deliver: (callback) => setTimer(shared.now() - now(), callback),
    endOfTurn: (callback) => void setTimer(0, callback),
    spend(ms) {
      busyUntil = now() + ms;
    },
  };
}
