// A plain program that calls SQLite from one thread and connection for each client (../README.md).

#include "histogram.h"
#include "records.h"
#include <pthread.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { BATCH_RECORDS = 500, CACHE_KIB = 32768, CHECKPOINT_PAGES = 1000 };

typedef struct {
  sqlite3 *db;
  sqlite3_stmt *get, *put, *begin, *commit;
  pthread_t thread;
  uint64_t random, operations;
  histogram reads;
} client;

static char *path;
static const uint8_t *values[VALUE_COUNT];
static uint32_t records, read_percent, batch_keys;
// A client ends after this many operations, or at this time.
static uint64_t operations_max, deadline_ns;
static pthread_mutex_t write_mutex = PTHREAD_MUTEX_INITIALIZER;

static void require(int holds, const char *problem) {
  if (holds) return;
  fprintf(stderr, "%s\n", problem);
  exit(1);
}

static void check(int status) {
  if (status != SQLITE_OK) require(0, sqlite3_errstr(status));
}

static uint64_t read_clock_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static int checkpoint_if_due(void *context, sqlite3 *db, const char *name, int pages) {
  static int log_pages, due_pages;
  (void)context;
  if (pages < log_pages) due_pages = 0;
  log_pages = pages;
  if (pages < CHECKPOINT_PAGES || pages < due_pages) return SQLITE_OK;
  int status = SQLITE_BUSY;
  for (int ms = 1; status == SQLITE_BUSY && ms <= 2 + pages / 250; ms *= 2) {
    sqlite3_busy_timeout(db, ms);
    status = sqlite3_wal_checkpoint_v2(db, name, SQLITE_CHECKPOINT_RESTART, NULL, NULL);
  }
  sqlite3_busy_timeout(db, INT32_MAX);
  due_pages = status == SQLITE_OK ? 0 : 2 * pages;
  return SQLITE_OK;
}

static sqlite3_stmt *prepare(sqlite3 *db, const char *sql) {
  sqlite3_stmt *statement = NULL;
  check(sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, &statement, NULL));
  return statement;
}

// This has the options, the statements and the checkpoints that the driver exports.
static void open_client(client *c, const char *synchronous, int client_count) {
  int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
  check(sqlite3_open_v2(path, &c->db, flags, NULL));
  sqlite3_busy_timeout(c->db, INT32_MAX);
  sqlite3_wal_hook(c->db, checkpoint_if_due, NULL);
  char sql[512];
  snprintf(sql, sizeof sql,
           "PRAGMA synchronous = %s; PRAGMA fullfsync = ON; PRAGMA mmap_size = 0;"
           "PRAGMA journal_size_limit = 16384000; PRAGMA page_size = 4096;"
           "PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS records"
           " (key BLOB PRIMARY KEY NOT NULL, value BLOB NOT NULL) WITHOUT ROWID;"
           "PRAGMA cache_size = -%d;",
           synchronous, CACHE_KIB / client_count);
  check(sqlite3_exec(c->db, sql, NULL, NULL, NULL));
  c->get = prepare(c->db, "SELECT value FROM records WHERE key = ?");
  c->put = prepare(c->db, "REPLACE INTO records VALUES (?, ?)");
  c->begin = prepare(c->db, "BEGIN IMMEDIATE");
  c->commit = prepare(c->db, "COMMIT");
}

static void close_client(client *c) {
  sqlite3_finalize(c->get);
  sqlite3_finalize(c->put);
  sqlite3_finalize(c->begin);
  sqlite3_finalize(c->commit);
  check(sqlite3_close(c->db));
}

static void execute(sqlite3_stmt *statement) {
  sqlite3_step(statement);
  check(sqlite3_reset(statement));
}

static void put_record(client *c, uint32_t record) {
  uint8_t key[KEY_BYTES];
  write_key(key, record);
  const uint8_t *value = values[draw(&c->random, VALUE_COUNT)];
  check(sqlite3_bind_blob(c->put, 1, key, KEY_BYTES, SQLITE_STATIC));
  check(sqlite3_bind_blob(c->put, 2, value, VALUE_BYTES, SQLITE_STATIC));
  execute(c->put);
}

static void load(void) {
  static client loader;
  open_client(&loader, "OFF", 1);
  for (uint32_t record = 0; record < records; record++) {
    if (record % BATCH_RECORDS == 0) execute(loader.begin);
    put_record(&loader, record);
    if ((record + 1) % BATCH_RECORDS == 0 || record + 1 == records) execute(loader.commit);
  }
  // A checkpoint with pages to copy now syncs the whole file, and closing makes one.
  check(sqlite3_exec(loader.db, "PRAGMA synchronous = FULL; PRAGMA user_version = 1", 0, 0, 0));
  close_client(&loader);
}

static void write_records(client *c) {
  pthread_mutex_lock(&write_mutex);
  if (batch_keys > 1) execute(c->begin);
  for (uint32_t i = 0; i < batch_keys; i++) put_record(c, draw(&c->random, records));
  if (batch_keys > 1) execute(c->commit);
  pthread_mutex_unlock(&write_mutex);
}

// Returns the time at which the read ended.
static uint64_t read_record(client *c) {
  static thread_local uint8_t copied[VALUE_BYTES];
  uint8_t key[KEY_BYTES];
  write_key(key, draw(&c->random, records));
  uint64_t start_ns = read_clock_ns();
  check(sqlite3_bind_blob(c->get, 1, key, KEY_BYTES, SQLITE_STATIC));
  require(sqlite3_step(c->get) == SQLITE_ROW, "a record is missing");
  const void *value = sqlite3_column_blob(c->get, 0);
  require(sqlite3_column_bytes(c->get, 0) == VALUE_BYTES, "a value has another length");
  memcpy(copied, value, VALUE_BYTES);
  // This keeps the compiler from dropping the copy.
  __asm__ volatile("" : : "r"(copied) : "memory");
  check(sqlite3_reset(c->get));
  uint64_t end_ns = read_clock_ns();
  record_latency(&c->reads, end_ns - start_ns);
  return end_ns;
}

// Each key of a batch is an operation.
static void *run_client(void *argument) {
  client *c = argument;
  for (uint64_t now_ns = 0; c->operations < operations_max && now_ns < deadline_ns;) {
    if (draw(&c->random, 100) < read_percent) {
      now_ns = read_record(c);
      c->operations++;
    } else {
      write_records(c);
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
          "usage: plain-sqlite DIR RECORDS CLIENTS READ_PERCENT BATCH WARMUP_OPERATIONS SECONDS");
  check(sqlite3_initialize());
  path = sqlite3_mprintf("%s/store.sqlite", argv[1]);
  records = (uint32_t)atol(argv[2]);
  int count = atoi(argv[3]);
  read_percent = (uint32_t)atoi(argv[4]);
  batch_keys = (uint32_t)atoi(argv[5]);
  require(records > 0 && count > 0 && batch_keys > 0, "RECORDS, CLIENTS and BATCH must exceed 0");
  client *clients = calloc((size_t)count, sizeof *clients);
  require(path != NULL && clients != NULL, "out of memory");
  uint64_t random = 1;
  create_values(values, &random);
  load();
  for (int i = 0; i < count; i++) {
    clients[i].random = (uint64_t)draw(&random, UINT32_MAX) << 32 | (uint64_t)i;
    open_client(&clients[i], "FULL", count);
  }
  operations_max = (uint64_t)(atoll(argv[6]) / count);
  deadline_ns = UINT64_MAX;
  run_clients(clients, count);
  uint64_t began_ns = read_clock_ns();
  operations_max = UINT64_MAX;
  deadline_ns = began_ns + (uint64_t)(atof(argv[7]) * 1e9);
  run_clients(clients, count);
  print_result(clients, count, read_clock_ns() - began_ns);
  for (int i = 0; i < count; i++) close_client(&clients[i]);
  return 0;
}
