// The driver of SQLite (docs/reference/drivers.md).
//
// Each session has its own connection. A connection would show its own writes to its cursors
// (https://www.sqlite.org/isolation.html), so a cursor or a snapshot borrows it. The session opens
// another one only if it is called meanwhile.
//
// Writers queue for a mutex. SQLite's busy handler would let them sleep for up to 100 ms at a time
// (main.c, sqliteDefaultBusyCallback), and their commits would keep checkpoints from finishing.
//
// Invariants:
//  I1. An idle connection has no transaction. So it sees every commit, and holds up no checkpoint.
//  I2. The first session has a connection until the store closes, so the log stays in place.

#include "store.h"
#include <stdlib.h>

RB_DESCRIBE(
    "{\"name\": \"sqlite-native\", \"description\": \"SQLite through its C API\","
    "\"version\": \"SQLite " SQLITE_VERSION "\","
    "\"supports\": {\"snapshot\": true, \"compact\": true, \"threads\": \"all\","
    "  \"maxValueBytes\": 67108864},"
    "\"differences\": ["
    "  \"A checkpoint waits for readers (RESTART); the automatic one would let the log grow.\","
    "  \"The log is cut back to four times `checkpointBytes`, and emptied after VACUUM.\","
    "  \"Writers queue for a mutex, instead of sleeping in the busy handler.\","
    "  \"The store has a write-ahead log, and a table WITHOUT ROWID unless its records are "
    "large.\","
    "  \"Benchmarks at durability os use synchronous = OFF.\"],"
    "\"settings\": {"
    "  \"rowid\": {\"kind\": \"choice\", \"values\": [\"auto\", \"on\", \"off\"],"
    "  \"meaning\": \"a new store gets an ordinary table, not one `WITHOUT ROWID`; with auto, if "
    "its first records would spill into pages of their own\"},"
    "  \"pageBytes\": {\"kind\": \"integer\", \"default\": 4096, \"min\": 512, \"max\": 65536,"
    "  \"rangeNote\": \"a power of two\", \"meaning\": \"the page size of a new store\"},"
    "  \"checkpointBytes\": {\"kind\": \"integer\", \"default\": 4096000, \"min\": 65536,"
    "  \"max\": 1073741824, \"meaning\": \"the pages in the log at which a checkpoint is due\"},"
    "  \"waitingCheckpoints\": {\"kind\": \"boolean\", \"default\": true,"
    "  \"meaning\": \"checkpoints wait briefly for readers, unlike the automatic ones\"},"
    "  \"limitLog\": {\"kind\": \"boolean\", \"default\": true,"
    "  \"meaning\": \"`journal_size_limit` is four times `checkpointBytes`\"},"
    "  \"truncateLog\": {\"kind\": \"boolean\", \"default\": true,"
    "  \"meaning\": \"`compact` empties the log after VACUUM\"},"
    "  \"mmapBytes\": {\"kind\": \"integer\", \"default\": 0, \"min\": 0, \"max\": 68719476736,"
    "  \"meaning\": \"how much of the file is read through a memory map\"},"
    "  \"exclusive\": {\"kind\": \"boolean\", \"default\": false,"
    "  \"meaning\": \"locks other processes out, with the VFS `unix-excl`\"},"
    "  \"syncCheckpoints\": {\"kind\": \"boolean\", \"default\": false,"
    "  \"meaning\": \"even scratch stores at durability `os` have `synchronous = NORMAL`\"}},"
    "\"profiles\": ["
    "  {\"name\": \"rowid\", \"settings\": {\"rowid\": \"on\"}, \"valueBytesMin\": 200,"
    "  \"why\": \"large values stay out of the tree that is searched, but each key is stored "
    "twice, and a read searches two trees\","
    "  \"source\": \"https://www.sqlite.org/withoutrowid.html\"},"
    "  {\"name\": \"large-values\", \"settings\": {\"rowid\": \"on\", \"pageBytes\": 16384},"
    "  \"valueBytesMin\": 4096,"
    "  \"why\": \"large values take fewer pages of a table with rowids, but each commit writes "
    "more\","
    "  \"source\": \"https://www.sqlite.org/intern-v-extern-blob.html\"},"
    "  {\"name\": \"mmap\", \"settings\": {\"mmapBytes\": 68719476736}, \"helps\": \"reads\","
    "  \"why\": \"reads copy no pages from the kernel, but each commit of another client ends the "
    "mapping, and a failing disk crashes the process\","
    "  \"source\": \"https://www.sqlite.org/mmap.html\"},"
    "  {\"name\": \"rare-checkpoints\", \"settings\": {\"checkpointBytes\": 40960000},"
    "  \"helps\": \"writes\","
    "  \"why\": \"more commits share each checkpoint, but it takes longer, and reads search a "
    "longer log\","
    "  \"source\": \"https://www.sqlite.org/wal.html#performance_considerations\"},"
    "  {\"name\": \"exclusive\", \"settings\": {\"exclusive\": true},"
    "  \"why\": \"transactions make no system calls for locks, but no other process can open the "
    "store\","
    "  \"source\": \"https://www.sqlite.org/vfs.html#standard_unix_vfses\"}],"
    "\"exportExtension\": \"c\"}");

// Opening a connection takes as long as dozens of short scans, but each one that is kept reduces
// the cache of the others.
#define IDLE_CONNECTIONS_MAX 3

typedef struct {
  store *store;
  uint8_t *buffer;
  size_t buffer_bytes;
  int is_first;
  // A stack, so that the connection with the most recent pages is used next.
  connection *idle;
  int idle_count;
} session;

typedef struct {
  connection *connection;
  statement_kind kind;
  sqlite3_stmt *statement;
  // The result of the last step. If it is SQLITE_ROW, the statement has the cursor's record.
  int status;
  // Whether that record has been returned. The cursor moves only if another one is needed.
  int is_consumed;
} cursor;

static double open_session(store *store, connection *first, uint8_t *buffer, double buffer_bytes) {
  session *s = malloc(sizeof *s);
  if (s == NULL) return to_error(buffer, NULL, SQLITE_NOMEM);
  int is_first = first != NULL;
  *s = (session){store, buffer, (size_t)buffer_bytes, is_first, first, is_first};
  return rb_to_handle(s);
}

// Makes sure that `s->idle` is a connection. Returns 0 or an error.
static double provide_idle(session *s) {
  if (s->idle != NULL) return 0;
  double result = open_connection(s->store, s->is_first, s->buffer, &s->idle);
  if (result == 0) s->idle_count = 1;
  return result;
}

static void add_reader(session *s, connection *c) {
  if (c->reader_count++ > 0) return;
  s->idle = c->next_idle;
  s->idle_count--;
}

// Ends a transaction that has not been committed (I1).
static void roll_back(connection *c) {
  if (!sqlite3_get_autocommit(c->db)) sqlite3_exec(c->db, "ROLLBACK", NULL, NULL, NULL);
}

// Runs a statement that returns no rows.
static int finish(sqlite3_stmt *statement) {
  sqlite3_step(statement);
  return sqlite3_reset(statement);
}

static int run(connection *c, statement_kind kind) {
  sqlite3_stmt *statement = NULL;
  int status = prepare(c, kind, &statement);
  return status == SQLITE_OK ? finish(statement) : status;
}

// Also leaves the connection.
static void remove_reader(session *s, connection *c) {
  int is_last = --c->reader_count == 0;
  if (is_last && !sqlite3_get_autocommit(c->db) && run(c, SQL_COMMIT) != SQLITE_OK) roll_back(c);
  leave(c);
  if (!is_last) return;
  if (s->idle_count == IDLE_CONNECTIONS_MAX) {
    close_connection(c);
    return;
  }
  c->next_idle = s->idle;
  s->idle = c;
  s->idle_count++;
}

static double to_result(session *s, connection *c, int status) {
  return status == SQLITE_OK ? 0 : to_error(s->buffer, c->db, status);
}

static int is_enabled(const char *settings, const char *name) {
  return strcmp(rb_find_setting(settings, name), "true") == 0;
}

double rb_open(const char *dir, const char *settings, double cache_bytes, double flags,
               uint8_t *buffer, double buffer_bytes) {
  // SQLite takes any invalid frame for the end of its log, so it has no strict recovery.
  const store_options options = {
      .is_synced = (int)flags & RB_OPEN_SYNCED,
      .syncs_checkpoints =
          !((int)flags & RB_OPEN_SCRATCH) || is_enabled(settings, "syncCheckpoints"),
      .has_rowid = strcmp(rb_find_setting(settings, "rowid"), "on") == 0,
      .chooses_table = strcmp(rb_find_setting(settings, "rowid"), "auto") == 0,
      .is_exclusive = is_enabled(settings, "exclusive"),
      .waits_in_checkpoints = is_enabled(settings, "waitingCheckpoints"),
      .limits_log = is_enabled(settings, "limitLog"),
      .truncates_log = is_enabled(settings, "truncateLog"),
      .cache_bytes = (int64_t)cache_bytes,
      .page_bytes = atoll(rb_find_setting(settings, "pageBytes")),
      .checkpoint_bytes = atoll(rb_find_setting(settings, "checkpointBytes")),
      .mmap_bytes = atoll(rb_find_setting(settings, "mmapBytes")),
  };
  if ((options.page_bytes & (options.page_bytes - 1)) != 0) {
    return rb_fail(buffer, RB_ERROR_SETTING,
                   "pageBytes is not a power of two, so SQLite would ignore it; use 4KiB or 8KiB, "
                   "for example");
  }
  connection *first = NULL;
  double result = open_store(dir, &options, buffer, &first);
  if (result < 0) return result;
  result = open_session(first->store, first, buffer, buffer_bytes);
  if (result < 0) close_store(first->store);
  return result;
}

// The connection is opened here, so that no measured call pays for it.
double rb_attach(double first_session, uint8_t *buffer, double buffer_bytes) {
  const session *first = rb_from_handle(first_session);
  double handle = open_session(first->store, NULL, buffer, buffer_bytes);
  if (handle < 0) return handle;
  double result = provide_idle(rb_from_handle(handle));
  if (result < 0) {
    free(rb_from_handle(handle));
    return result;
  }
  yield_first_share(first->store);
  return handle;
}

double rb_close(double handle) {
  session *s = rb_from_handle(handle);
  if (s->is_first) close_store(s->store);
  while (!s->is_first && s->idle != NULL) {
    connection *c = s->idle;
    s->idle = c->next_idle;
    close_connection(c);
  }
  free(s);
  return 0;
}

// Enters the connection of the snapshot, or else an idle one. Returns 0 or an error.
static double enter_state(session *s, double snapshot, connection **entered) {
  double result = snapshot == 0 ? provide_idle(s) : 0;
  if (result < 0) return result;
  connection *c = *entered = snapshot == 0 ? s->idle : rb_from_handle(snapshot);
  enter(c);
  if (snapshot == 0 || !sqlite3_get_autocommit(c->db)) return 0;
  leave(c);
  // https://www.sqlite.org/lang_transaction.html, section 3.
  return rb_fail(s->buffer, RB_ERROR, "an earlier error has ended the snapshot; take a new one");
}

// Returns the length of the value, RB_ABSENT, or an error.
static double read_value(session *s, connection *c, const uint8_t *key, int key_bytes) {
  sqlite3_stmt *get = NULL;
  int status = prepare(c, SQL_GET, &get);
  if (status != SQLITE_OK) return to_result(s, c, status);
  sqlite3_bind_blob(get, 1, key, key_bytes, SQLITE_STATIC);
  double length = RB_ABSENT;
  int is_damaged = 0;
  if (sqlite3_step(get) == SQLITE_ROW) {
    const void *value = sqlite3_column_blob(get, 0);
    size_t value_bytes = (size_t)sqlite3_column_bytes(get, 0);
    is_damaged = value_bytes > s->buffer_bytes;
    if (value != NULL && !is_damaged) memcpy(s->buffer, value, value_bytes);
    length = (double)value_bytes;
  }
  status = sqlite3_reset(get);
  if (is_damaged) status = SQLITE_CORRUPT;
  return status == SQLITE_OK ? length : to_result(s, c, status);
}

double rb_get(double handle, double key_bytes, double snapshot) {
  session *s = rb_from_handle(handle);
  connection *c = NULL;
  double result = enter_state(s, snapshot, &c);
  if (result < 0) return result;
  result = read_value(s, c, s->buffer, (int)key_bytes);
  leave(c);
  return result;
}

static int apply_write(connection *c, const uint8_t *bytes, const rb_write *w) {
  int is_delete = w->value_end == RB_DELETE;
  statement_kind put = c->store->options.has_rowid ? SQL_UPSERT : SQL_REPLACE;
  sqlite3_stmt *statement = NULL;
  int status = prepare(c, is_delete ? SQL_DELETE : put, &statement);
  if (status != SQLITE_OK) return status;
  int key_bytes = (int)(w->value_start - w->key_start);
  sqlite3_bind_blob(statement, 1, bytes + w->key_start, key_bytes, SQLITE_STATIC);
  if (!is_delete) {
    int value_bytes = (int)(w->value_end - w->value_start);
    sqlite3_bind_blob(statement, 2, bytes + w->value_start, value_bytes, SQLITE_STATIC);
  }
  return finish(statement);
}

// A single statement is a transaction by itself.
static int commit(connection *c, const uint8_t *bytes, const rb_write *writes, size_t count) {
  if (count == 1) return apply_write(c, bytes, writes);
  int status = run(c, SQL_BEGIN_WRITE);
  for (size_t i = 0; status == SQLITE_OK && i < count; i++) {
    status = apply_write(c, bytes, &writes[i]);
  }
  return status == SQLITE_OK ? run(c, SQL_COMMIT) : status;
}

// Waits until the session is the only writer, and enters `s->idle`. Returns 0 or an error.
static double begin_writing(session *s) {
  double result = provide_idle(s);
  if (result < 0) return result;
  pthread_mutex_lock(&s->store->write_mutex);
  enter(s->idle);
  return 0;
}

static double end_writing(session *s, int status) {
  double result = to_result(s, s->idle, status);
  roll_back(s->idle);
  leave(s->idle);
  pthread_mutex_unlock(&s->store->write_mutex);
  return result;
}

double rb_batch(double handle, const uint8_t *bytes, const rb_write *writes, double count,
                double sync) {
  session *s = rb_from_handle(handle);
  double result = begin_writing(s);
  if (result < 0) return result;
  int status = sample_writes(s->idle, writes, (size_t)count);
  if (status == SQLITE_OK) status = commit(s->idle, bytes, writes, (size_t)count);
  // `synchronous = FULL` would not sync the earlier writes if this one changes no page.
  int lacks_sync = sync != 0 && !s->store->options.is_synced;
  if (status == SQLITE_OK && lacks_sync) status = sync_files(s->idle->db);
  return end_writing(s, status);
}

double rb_put(double handle, double key_bytes, double value_bytes, double sync) {
  const session *s = rb_from_handle(handle);
  uint32_t value_end = value_bytes < 0 ? RB_DELETE : (uint32_t)(key_bytes + value_bytes);
  rb_write write = {0, (uint32_t)key_bytes, value_end};
  return rb_batch(handle, s->buffer, &write, 1, sync);
}

// The checkpoint makes a run pay for the rest of its log.
double rb_sync(double handle) {
  session *s = rb_from_handle(handle);
  double result = provide_idle(s);
  if (result < 0) return result;
  connection *c = s->idle;
  pthread_mutex_lock(&s->store->write_mutex);
  // Unlike `enter`, this takes no cache from the other sessions.
  pthread_mutex_lock(&c->mutex);
  int status = sqlite3_wal_checkpoint_v2(c->db, "main", SQLITE_CHECKPOINT_PASSIVE, NULL, NULL);
  if (status == SQLITE_OK || status == SQLITE_BUSY) status = sync_files(c->db);
  return end_writing(s, status);
}

// VACUUM writes the new file to the log. An open reader leaves the checkpoint to a later commit.
double rb_compact(double handle) {
  session *s = rb_from_handle(handle);
  double result = begin_writing(s);
  if (result < 0) return result;
  int status = sqlite3_exec(s->idle->db, "VACUUM", NULL, NULL, NULL);
  if (status != SQLITE_OK || !s->store->options.truncates_log) return end_writing(s, status);
  status = run_checkpoint(s->idle->db, SQLITE_CHECKPOINT_TRUNCATE, 0);
  if (status == SQLITE_OK) {
    s->store->measures |= MEASURE_TRUNCATION;
    // The next commit would otherwise take the short log for the work of the limit.
    s->store->log_pages = s->store->due_pages = 0;
  }
  return end_writing(s, status == SQLITE_BUSY ? SQLITE_OK : status);
}

double rb_snapshot(double handle) {
  session *s = rb_from_handle(handle);
  connection *c = NULL;
  double result = enter_state(s, 0, &c);
  if (result < 0) return result;
  add_reader(s, c);
  int status = run(c, SQL_BEGIN_READ);
  if (status == SQLITE_OK) status = run(c, SQL_PIN_STATE);
  result = to_result(s, c, status);
  if (result < 0) {
    remove_reader(s, c);
    return result;
  }
  leave(c);
  return rb_to_handle(c);
}

double rb_release(double handle, double snapshot) {
  connection *c = rb_from_handle(snapshot);
  enter(c);
  remove_reader(rb_from_handle(handle), c);
  return 0;
}

// Also leaves the connection.
static void close_cursor(session *s, cursor *scan) {
  connection *c = scan->connection;
  sqlite3_reset(scan->statement);
  if (c->statements[scan->kind] == NULL) c->statements[scan->kind] = scan->statement;
  else sqlite3_finalize(scan->statement);
  free(scan);
  remove_reader(s, c);
}

// The first step begins the read transaction, which fixes the state that the cursor sees.
static int start_scan(cursor *scan, const uint8_t *bounds, int lower_bytes, int upper_bytes) {
  int status = prepare(scan->connection, scan->kind, &scan->statement);
  if (status != SQLITE_OK) return status;
  // Another cursor of the same snapshot needs a statement of its own.
  scan->connection->statements[scan->kind] = NULL;
  status = sqlite3_bind_blob(scan->statement, 1, bounds, lower_bytes, SQLITE_TRANSIENT);
  if (status == SQLITE_OK && upper_bytes >= 0) {
    const uint8_t *upper = bounds + lower_bytes;
    status = sqlite3_bind_blob(scan->statement, 2, upper, upper_bytes, SQLITE_TRANSIENT);
  }
  if (status != SQLITE_OK) return status;
  scan->status = sqlite3_step(scan->statement);
  return scan->status == SQLITE_ROW || scan->status == SQLITE_DONE ? SQLITE_OK : scan->status;
}

double rb_seek(double handle, double lower_bytes, double upper_bytes, double flags,
               double snapshot) {
  session *s = rb_from_handle(handle);
  cursor *scan = calloc(1, sizeof *scan);
  if (scan == NULL) return to_error(s->buffer, NULL, SQLITE_NOMEM);
  double result = enter_state(s, snapshot, &scan->connection);
  if (result < 0) {
    free(scan);
    return result;
  }
  connection *c = scan->connection;
  add_reader(s, c);
  scan->kind = SQL_SCAN + (int)flags + (upper_bytes >= 0 ? SCAN_HAS_UPPER : 0);
  result = to_result(s, c, start_scan(scan, s->buffer, (int)lower_bytes, (int)upper_bytes));
  if (result < 0) {
    close_cursor(s, scan);
    return result;
  }
  leave(c);
  return rb_to_handle(scan);
}

static int append_row(rb_chunk *chunk, sqlite3_stmt *row, int is_keys_only) {
  const void *key = sqlite3_column_blob(row, 0);
  size_t key_bytes = (size_t)sqlite3_column_bytes(row, 0);
  const void *value = is_keys_only ? NULL : sqlite3_column_blob(row, 1);
  size_t value_bytes = is_keys_only ? 0 : (size_t)sqlite3_column_bytes(row, 1);
  return rb_chunk_append(chunk, key, key_bytes, value, value_bytes);
}

double rb_next(double handle, double cursor_handle, double limit) {
  session *s = rb_from_handle(handle);
  cursor *scan = rb_from_handle(cursor_handle);
  rb_chunk chunk = rb_chunk_begin(s->buffer, s->buffer_bytes, limit);
  const int is_keys_only = (scan->kind - SQL_SCAN) & RB_SEEK_KEYS_ONLY;
  enter(scan->connection);
  while (scan->status == SQLITE_ROW && !rb_chunk_is_full(&chunk)) {
    if (scan->is_consumed) scan->status = sqlite3_step(scan->statement);
    scan->is_consumed = 1;
    if (scan->status != SQLITE_ROW) break;
    if (!append_row(&chunk, scan->statement, is_keys_only)) scan->status = SQLITE_CORRUPT;
  }
  int has_failed = scan->status != SQLITE_ROW && scan->status != SQLITE_DONE;
  double result = has_failed ? to_result(s, scan->connection, scan->status) : chunk.count;
  leave(scan->connection);
  return result;
}

double rb_end(double handle, double cursor_handle) {
  cursor *scan = rb_from_handle(cursor_handle);
  enter(scan->connection);
  close_cursor(rb_from_handle(handle), scan);
  return 0;
}

double rb_stats(double handle) {
  const session *s = rb_from_handle(handle);
  return format_stats(s->store, (char *)s->buffer, s->buffer_bytes);
}

double rb_export(double handle) {
  const session *s = rb_from_handle(handle);
  return format_export(&s->store->options, (char *)s->buffer, s->buffer_bytes);
}

// Returns the number of records that it read from the key on, or an error.
static double copy_records(session *s, const uint8_t *key, int key_bytes, size_t limit) {
  sqlite3_stmt *scan = NULL;
  int status = prepare(s->idle, SQL_SCAN, &scan);
  if (status != SQLITE_OK) return to_result(s, s->idle, status);
  sqlite3_bind_blob(scan, 1, key, key_bytes, SQLITE_STATIC);
  size_t count = 0;
  for (; count < limit && sqlite3_step(scan) == SQLITE_ROW; count++) {
    for (int column = 0; column < 2; column++) {
      const void *bytes = sqlite3_column_blob(scan, column);
      if (bytes != NULL) memcpy(s->buffer, bytes, (size_t)sqlite3_column_bytes(scan, column));
    }
  }
  status = sqlite3_reset(scan);
  return status == SQLITE_OK ? (double)count : to_result(s, s->idle, status);
}

// Returns the number of records found or written, or an error.
static double call_once(session *s, double operation, const uint8_t *record) {
  if (operation == RB_LOOP_SCAN) {
    return copy_records(s, record, RB_LOOP_KEY_BYTES, RB_LOOP_SCAN_RECORDS);
  }
  if (operation == RB_LOOP_FULL_SCAN) return copy_records(s, record, 0, SIZE_MAX);
  if (operation == RB_LOOP_GET) {
    double length = read_value(s, s->idle, record, RB_LOOP_KEY_BYTES);
    return length < RB_ABSENT ? length : length != RB_ABSENT;
  }
  const rb_write write = {0, RB_LOOP_KEY_BYTES, RB_LOOP_KEY_BYTES + RB_LOOP_VALUE_BYTES};
  int status = apply_write(s->idle, record, &write);
  return status == SQLITE_OK ? 1 : to_result(s, s->idle, status);
}

// Each call is a transaction, as outside the loop: its locks are SQLite's cost, not the driver's.
double rb_loop(double handle, double operation, double count, double records, double seed) {
  session *s = rb_from_handle(handle);
  uint8_t record[RB_LOOP_KEY_BYTES + RB_LOOP_VALUE_BYTES];
  memcpy(record + RB_LOOP_KEY_BYTES, s->buffer, RB_LOOP_VALUE_BYTES);
  uint32_t state = (uint32_t)seed;
  double result = begin_writing(s);
  if (result < 0) return result;
  double done = 0;
  for (size_t i = 0; result >= 0 && i < (size_t)count; i++) {
    rb_draw_key(&state, (uint32_t)records, record);
    result = call_once(s, operation, record);
    done += result;
  }
  end_writing(s, SQLITE_OK);
  return result < 0 ? result : done;
}
