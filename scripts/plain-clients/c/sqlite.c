// SQLite with a connection for each client, and the options, statements and checkpoints that its
// driver exports.

#include "store.h"
#include <pthread.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CHECKPOINT_PAGES = 1000 };

struct session {
  sqlite3 *db;
  sqlite3_stmt *get, *put, *begin, *commit;
};

static char *path;
static bool syncs;
static int cache_kib;
static pthread_mutex_t write_mutex = PTHREAD_MUTEX_INITIALIZER;

static void check(int status) {
  if (status != SQLITE_OK) require(false, sqlite3_errstr(status));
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

void open_store(const char *dir, bool is_synced, int session_count) {
  check(sqlite3_initialize());
  path = sqlite3_mprintf("%s/store.sqlite", dir);
  require(path != NULL, "out of memory");
  syncs = is_synced;
  cache_kib = CACHE_BYTES / 1024 / session_count;
}

void close_store(void) { sqlite3_free(path); }

session *open_session(void) {
  session *s = malloc(sizeof *s);
  require(s != NULL, "out of memory");
  int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
  check(sqlite3_open_v2(path, &s->db, flags, NULL));
  sqlite3_busy_timeout(s->db, INT32_MAX);
  sqlite3_wal_hook(s->db, checkpoint_if_due, NULL);
  char sql[512];
  snprintf(sql, sizeof sql,
           "PRAGMA synchronous = %s; PRAGMA fullfsync = ON; PRAGMA mmap_size = 0;"
           "PRAGMA journal_size_limit = 16384000; PRAGMA page_size = 4096;"
           "PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS records"
           " (key BLOB PRIMARY KEY NOT NULL, value BLOB NOT NULL) WITHOUT ROWID;"
           "PRAGMA cache_size = -%d;",
           syncs ? "FULL" : "OFF", cache_kib);
  check(sqlite3_exec(s->db, sql, NULL, NULL, NULL));
  s->get = prepare(s->db, "SELECT value FROM records WHERE key = ?");
  s->put = prepare(s->db, "REPLACE INTO records VALUES (?, ?)");
  s->begin = prepare(s->db, "BEGIN IMMEDIATE");
  s->commit = prepare(s->db, "COMMIT");
  return s;
}

void close_session(session *s) {
  // A checkpoint with pages to copy now syncs the whole file, and closing makes one.
  const char *sync = "PRAGMA synchronous = FULL; PRAGMA user_version = 1";
  if (!syncs) check(sqlite3_exec(s->db, sync, NULL, NULL, NULL));
  sqlite3_finalize(s->get);
  sqlite3_finalize(s->put);
  sqlite3_finalize(s->begin);
  sqlite3_finalize(s->commit);
  check(sqlite3_close(s->db));
  free(s);
}

static void execute(sqlite3_stmt *statement) {
  sqlite3_step(statement);
  check(sqlite3_reset(statement));
}

void write_records(session *s, const record *records, uint32_t count) {
  pthread_mutex_lock(&write_mutex);
  if (count > 1) execute(s->begin);
  for (const record *r = records; r < records + count; r++) {
    check(sqlite3_bind_blob(s->put, 1, r->key, KEY_BYTES, SQLITE_STATIC));
    check(sqlite3_bind_blob(s->put, 2, r->value, VALUE_BYTES, SQLITE_STATIC));
    execute(s->put);
  }
  if (count > 1) execute(s->commit);
  pthread_mutex_unlock(&write_mutex);
}

void read_record(session *s, const uint8_t *key, uint8_t *value) {
  check(sqlite3_bind_blob(s->get, 1, key, KEY_BYTES, SQLITE_STATIC));
  require(sqlite3_step(s->get) == SQLITE_ROW, "a record is missing");
  const void *found = sqlite3_column_blob(s->get, 0);
  require(sqlite3_column_bytes(s->get, 0) == VALUE_BYTES, "a value has another length");
  memcpy(value, found, VALUE_BYTES);
  check(sqlite3_reset(s->get));
}
