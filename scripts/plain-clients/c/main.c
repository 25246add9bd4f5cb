// A plain program that calls an engine (store.h) from one thread for each client (../README.md).

#include "histogram.h"
#include "records.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { BATCH_RECORDS = 500 };

typedef struct {
  session *session;
  pthread_t thread;
  uint64_t random, operations;
  histogram reads;
} client;

static const uint8_t *values[VALUE_COUNT];
static uint32_t records, read_percent, batch_keys;
// A client ends after this many operations, or at this time.
static uint64_t operations_max, deadline_ns;

void require(bool holds, const char *problem) {
  if (holds) return;
  fprintf(stderr, "%s\n", problem);
  exit(1);
}

static uint64_t read_clock_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void fill_record(record *r, uint32_t number, uint64_t *random) {
  write_key(r->key, number);
  r->value = values[draw(random, VALUE_COUNT)];
}

static void load(const char *dir) {
  open_store(dir, false, 1);
  session *loader = open_session();
  record batch[BATCH_RECORDS];
  uint64_t random = 0;
  for (uint32_t number = 0, count = 0; number < records; number++) {
    fill_record(&batch[count++], number, &random);
    if (count < BATCH_RECORDS && number + 1 < records) continue;
    write_records(loader, batch, count);
    count = 0;
  }
  close_session(loader);
  close_store();
}

static void write_batch(client *c) {
  record batch[batch_keys];
  for (uint32_t i = 0; i < batch_keys; i++) {
    fill_record(&batch[i], draw(&c->random, records), &c->random);
  }
  write_records(c->session, batch, batch_keys);
}

// Returns the time at which the read ended.
static uint64_t read_one(client *c) {
  uint8_t key[KEY_BYTES], value[VALUE_BYTES];
  write_key(key, draw(&c->random, records));
  uint64_t start_ns = read_clock_ns();
  read_record(c->session, key, value);
  uint64_t end_ns = read_clock_ns();
  record_latency(&c->reads, end_ns - start_ns);
  return end_ns;
}

// Each key of a batch is an operation.
static void *run_client(void *argument) {
  client *c = argument;
  for (uint64_t now_ns = 0; c->operations < operations_max && now_ns < deadline_ns;) {
    if (draw(&c->random, 100) < read_percent) {
      now_ns = read_one(c);
      c->operations++;
    } else {
      write_batch(c);
      now_ns = read_clock_ns();
      c->operations += batch_keys;
    }
  }
  return NULL;
}

static void run_clients(client *clients, int count) {
  for (client *c = clients; c < clients + count; c++) {
    c->operations = 0;
    memset(&c->reads, 0, sizeof c->reads);
    require(pthread_create(&c->thread, NULL, run_client, c) == 0, "cannot start a thread");
  }
  for (client *c = clients; c < clients + count; c++) pthread_join(c->thread, NULL);
}

static void print_result(const client *clients, int count, uint64_t elapsed_ns) {
  static histogram reads;
  unsigned long long operations = 0;
  for (const client *c = clients; c < clients + count; c++) {
    operations += c->operations;
    add_histogram(&reads, &c->reads);
  }
  printf("{\"operations\":%llu,\"opsPerSec\":%.1f,\"readP99Ns\":%llu}\n", operations,
         operations * 1e9 / elapsed_ns, (unsigned long long)find_p99(&reads));
}

int main(int argc, char **argv) {
  require(argc == 8,
          "usage: plain-ENGINE DIR RECORDS CLIENTS READ_PERCENT BATCH WARMUP_OPERATIONS SECONDS");
  records = (uint32_t)atol(argv[2]);
  int count = atoi(argv[3]);
  read_percent = (uint32_t)atoi(argv[4]);
  batch_keys = (uint32_t)atoi(argv[5]);
  require(records > 0 && count > 0 && batch_keys > 0, "RECORDS, CLIENTS and BATCH must exceed 0");
  client *clients = calloc((size_t)count, sizeof *clients);
  require(clients != NULL, "out of memory");
  uint64_t random = 1;
  create_values(values, &random);
  load(argv[1]);
  open_store(argv[1], true, count);
  for (int i = 0; i < count; i++) {
    clients[i].random = (uint64_t)draw(&random, UINT32_MAX) << 32 | (uint64_t)i;
    clients[i].session = open_session();
  }
  operations_max = (uint64_t)(atoll(argv[6]) / count);
  deadline_ns = UINT64_MAX;
  run_clients(clients, count);
  uint64_t began_ns = read_clock_ns();
  operations_max = UINT64_MAX;
  deadline_ns = began_ns + (uint64_t)(atof(argv[7]) * 1e9);
  run_clients(clients, count);
  print_result(clients, count, read_clock_ns() - began_ns);
  for (int i = 0; i < count; i++) close_session(clients[i].session);
  close_store();
  return 0;
}
