/*
 * The C raft side of the `peers` benchmark. It runs three processes over loopback, with their logs on disk. The calls
 * are made inside the leader. Each proposes 256 bytes, and ends when they are applied.
 *
 * usage: c-raft DIRECTORY PORT PORT PORT
 *
 * The program speaks the protocol that support/load-program.ts describes.
 */
#define _GNU_SOURCE
#include <raft.h>
#include <raft/uv.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define MEMBERS 3
#define VALUE_BYTES 256
#define SAMPLES_MAX 4000000
#define WARM_SECONDS 0.5
#define OFFER_WARM_SECONDS 0.25
#define ELECTION_TIMEOUT_MS 5000

struct call {
  struct raft_apply apply;
  double due_at;
};

static struct raft raft;
static const char *ports[MEMBERS];
static uv_timer_t timer;
static uv_poll_t requests;
static double latencies_ms[SAMPLES_MAX];

/* The load in progress. Times are in seconds. `rate` is 0 in a closed loop. */
static struct load {
  double started_at, counts_from, ends_at;
  size_t rate, offered, pending, samples;
} load;

static double now(void) { return uv_hrtime() / 1e9; }

static void check(int failed, const char *what) {
  if (!failed) return;
  fprintf(stderr, "%s: %s\n", what, raft_errmsg(&raft));
  _exit(1);
}

static int ascending(const void *a, const void *b) {
  double left = *(const double *)a, right = *(const double *)b;
  return (left > right) - (left < right);
}

static void report(void) {
  size_t samples = load.samples;
  check(samples == 0, "no proposal was measured");
  qsort(latencies_ms, samples, sizeof *latencies_ms, ascending);
  printf("%f %f %f\n", samples / (now() - load.counts_from), latencies_ms[samples / 2], latencies_ms[samples * 99 / 100]);
  fflush(stdout);
}

static void propose(double due_at);

static void on_applied(struct raft_apply *apply, int status, void *result) {
  struct call *call = (struct call *)apply;
  double applied_at = now();
  (void)result;
  check(status != 0, "a proposal failed");
  if (call->due_at >= load.counts_from && load.samples < SAMPLES_MAX) {
    latencies_ms[load.samples] = (applied_at - call->due_at) * 1000;
    load.samples += 1;
  }
  free(call);
  load.pending -= 1;
  if (load.rate == 0 && applied_at < load.ends_at) propose(applied_at);
  if (load.pending == 0 && !uv_is_active((uv_handle_t *)&timer)) report();
}

static void propose(double due_at) {
  struct call *call = calloc(1, sizeof *call);
  struct raft_buffer value = {.base = raft_malloc(VALUE_BYTES), .len = VALUE_BYTES};
  memset(value.base, 'x', VALUE_BYTES);
  call->due_at = due_at;
  load.pending += 1;
  check(raft_apply(&raft, &call->apply, &value, 1, on_applied) != 0, "a proposal was refused");
}

/* Starts every proposal of an open loop that is due, however many earlier ones are still pending. */
static void offer(uv_timer_t *handle) {
  for (double until = now();; load.offered += 1) {
    double due_at = load.started_at + (double)load.offered / load.rate;
    if (due_at >= load.ends_at) break;
    if (due_at > until) return;
    propose(due_at);
  }
  uv_timer_stop(handle);
}

/* The parent writes one short line and waits for the answer, so one read returns exactly one request. */
static void on_request(uv_poll_t *handle, int status, int events) {
  char line[64] = {0}, operation[16];
  size_t size;
  double seconds;
  (void)handle, (void)status, (void)events;
  if (read(STDIN_FILENO, line, sizeof line - 1) <= 0) _exit(0);
  check(sscanf(line, "%15s %zu %lf", operation, &size, &seconds) != 3, "malformed request");
  load = (struct load){.started_at = now(), .rate = strcmp(operation, "offer") == 0 ? size : 0};
  load.counts_from = load.started_at + (load.rate > 0 ? OFFER_WARM_SECONDS : WARM_SECONDS);
  load.ends_at = load.counts_from + seconds;
  if (load.rate > 0) uv_timer_start(&timer, offer, 0, 1);
  else for (size_t i = 0; i < size; i += 1) propose(load.started_at);
}

static void serve_once_leader(uv_timer_t *handle) {
  if (raft_state(&raft) != RAFT_LEADER) return;
  uv_timer_stop(handle);
  /* With the short timeout that won the election, the leader would step down after a brief stall. */
  raft_set_election_timeout(&raft, ELECTION_TIMEOUT_MS);
  uv_poll_init(handle->loop, &requests, STDIN_FILENO);
  uv_poll_start(&requests, UV_READABLE, on_request);
  puts("ready");
  fflush(stdout);
}

static int apply(struct raft_fsm *fsm, const struct raft_buffer *command, void **result) {
  (void)fsm, (void)command;
  *result = NULL;
  return 0;
}

/* Runs one replica. The first replica has a much shorter election timeout than the others, so it becomes the leader. */
static void run_member(const char *directory, int id) {
  static struct uv_loop_s loop;
  static struct raft_uv_transport transport;
  static struct raft_io io;
  static struct raft_fsm fsm = {.version = 2, .apply = apply};
  struct raft_configuration configuration;
  char own[4096], address[64];
  snprintf(own, sizeof own, "%s/%d", directory, id);
  mkdir(own, 0755);
  uv_loop_init(&loop);
  check(raft_uv_tcp_init(&transport, &loop) != 0, "transport");
  check(raft_uv_init(&io, &loop, own, &transport) != 0, "storage");
  snprintf(address, sizeof address, "127.0.0.1:%s", ports[id - 1]);
  check(raft_init(&raft, &io, &fsm, id, address) != 0, "replica");
  raft_configuration_init(&configuration);
  for (int i = 0; i < MEMBERS; i += 1) {
    snprintf(address, sizeof address, "127.0.0.1:%s", ports[i]);
    check(raft_configuration_add(&configuration, i + 1, address, RAFT_VOTER) != 0, "configuration");
  }
  check(raft_bootstrap(&raft, &configuration) != 0, "bootstrap");
  raft_set_election_timeout(&raft, id == 1 ? 300 : ELECTION_TIMEOUT_MS);
  raft_set_snapshot_threshold(&raft, SAMPLES_MAX * 10);
  check(raft_start(&raft) != 0, "start");
  if (id == 1) {
    uv_timer_init(&loop, &timer);
    uv_timer_start(&timer, serve_once_leader, 0, 20);
  }
  uv_run(&loop, UV_RUN_DEFAULT);
  _exit(1);
}

int main(int count, char **given) {
  pid_t members[MEMBERS];
  int status;
  if (count != 2 + MEMBERS) {
    fprintf(stderr, "usage: %s DIRECTORY PORT PORT PORT\n", given[0]);
    return 2;
  }
  for (int i = 0; i < MEMBERS; i += 1) ports[i] = given[2 + i];
  for (int i = MEMBERS - 1; i >= 0; i -= 1) {
    members[i] = fork();
    if (members[i] != 0) continue;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    run_member(given[1], i + 1);
  }
  waitpid(members[0], &status, 0);
  for (int i = 1; i < MEMBERS; i += 1) {
    kill(members[i], SIGKILL);
    waitpid(members[i], NULL, 0);
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
