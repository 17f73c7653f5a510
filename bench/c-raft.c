/*
 * The C raft side of the `peers` benchmark. It runs three processes over loopback, with their logs on disk. Each caller
 * runs inside the leader, proposes 256 bytes, waits for them to be applied, and proposes again.
 *
 * usage: c-raft DIRECTORY SECONDS CALLERS PORT PORT PORT
 * prints: proposals per second, then p50 and p99 latency in milliseconds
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

struct call {
  struct raft_apply apply;
  uint64_t called_at;
};

static struct raft raft;
static const char *ports[MEMBERS];
static double seconds;
static int callers;
static uint64_t started_at;
static double *latencies_ms;
static size_t samples;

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
  if (samples == 0) _exit(1);
  qsort(latencies_ms, samples, sizeof *latencies_ms, ascending);
  printf("%f %f %f\n", samples / seconds, latencies_ms[samples / 2], latencies_ms[samples * 99 / 100]);
  fflush(stdout);
  _exit(0);
}

static void propose(struct call *call);

static void on_applied(struct raft_apply *apply, int status, void *result) {
  struct call *call = (struct call *)apply;
  uint64_t now = uv_hrtime();
  double since_start = (now - started_at) / 1e9;
  (void)result;
  check(status != 0, "a proposal failed");
  if (since_start >= WARM_SECONDS + seconds) {
    callers -= 1;
    if (callers == 0) report();
    return;
  }
  if (since_start >= WARM_SECONDS && samples < SAMPLES_MAX) {
    latencies_ms[samples] = (now - call->called_at) / 1e6;
    samples += 1;
  }
  propose(call);
}

static void propose(struct call *call) {
  struct raft_buffer value = {.base = raft_malloc(VALUE_BYTES), .len = VALUE_BYTES};
  memset(value.base, 'x', VALUE_BYTES);
  call->called_at = uv_hrtime();
  check(raft_apply(&raft, &call->apply, &value, 1, on_applied) != 0, "a proposal was refused");
}

static void begin_once_it_leads(uv_timer_t *timer) {
  if (raft_state(&raft) != RAFT_LEADER) return;
  uv_timer_stop(timer);
  started_at = uv_hrtime();
  latencies_ms = malloc(SAMPLES_MAX * sizeof *latencies_ms);
  for (int i = 0, all = callers; i < all; i += 1) propose(calloc(1, sizeof(struct call)));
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
  uv_timer_t timer;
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
  raft_set_election_timeout(&raft, id == 1 ? 300 : 5000);
  raft_set_snapshot_threshold(&raft, SAMPLES_MAX * 10);
  check(raft_start(&raft) != 0, "start");
  if (id == 1) {
    uv_timer_init(&loop, &timer);
    uv_timer_start(&timer, begin_once_it_leads, 0, 20);
  }
  uv_run(&loop, UV_RUN_DEFAULT);
  _exit(1);
}

int main(int count, char **given) {
  pid_t members[MEMBERS];
  int status;
  if (count != 4 + MEMBERS) {
    fprintf(stderr, "usage: %s DIRECTORY SECONDS CALLERS PORT PORT PORT\n", given[0]);
    return 2;
  }
  seconds = atof(given[2]);
  callers = atoi(given[3]);
  for (int i = 0; i < MEMBERS; i += 1) ports[i] = given[4 + i];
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
