// The connections of a store: their settings, their shares of the cache, and checkpoints.
//
// Invariants:
//  I1. A thread has a connection's mutex while it uses the connection, and never between calls. So
//      any thread can shrink the cache of an idle session.
//  I2. No thread waits for another mutex while it has `list_mutex` or that of a connection.
//  I3. The shares of all connections add up to at most `cache_bytes`, but each has a page.

#include "store.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

// These are the memory of a connection with its statements, its buffers of a page each, and what
// each cached page takes in addition, according to the C library's count.
#define CONNECTION_BYTES 20480
#define CONNECTION_PAGES 2
#define PAGE_HEADER_BYTES 320

#define SCANS(columns, range)                                                                      \
  "SELECT " columns " FROM records WHERE " range " ORDER BY key",                                  \
      "SELECT " columns " FROM records WHERE " range " ORDER BY key DESC"

const char *const STATEMENTS[SQL_COUNT] = {
    [SQL_GET] = "SELECT value FROM records WHERE key = ?",
    [SQL_REPLACE] = "REPLACE INTO records VALUES (?, ?)",
    // REPLACE would give the row a new rowid, and so write to the index too.
    [SQL_UPSERT] = "INSERT INTO records VALUES (?, ?) ON CONFLICT DO UPDATE SET value = ?2",
    [SQL_DELETE] = "DELETE FROM records WHERE key = ?",
    [SQL_BEGIN_WRITE] = "BEGIN IMMEDIATE",
    [SQL_BEGIN_READ] = "BEGIN",
    // A transaction gets its state at the first read (https://www.sqlite.org/isolation.html).
    [SQL_PIN_STATE] = "SELECT 1 FROM records LIMIT 0",
    [SQL_COMMIT] = "COMMIT",
    [SQL_SCAN] = SCANS("key, value", "key >= ?"),
    SCANS("key", "key >= ?"),
    SCANS("key, value", "key >= ? AND key < ?"),
    SCANS("key", "key >= ? AND key < ?"),
};

static const char TOO_MANY_FILES[] =
    "SQLite cannot open another connection, which each client, cursor and snapshot needs, with two "
    "files; use fewer of them, or raise `ulimit -n`";

double to_error(uint8_t *buffer, sqlite3 *db, int status) {
  int code = status & 0xff;
  int is_described = db != NULL && (sqlite3_errcode(db) & 0xff) == code;
  int cause = 0;
  if (code == SQLITE_IOERR || code == SQLITE_CANTOPEN) {
    cause = is_described ? sqlite3_system_errno(db) : errno;
  }
  if (cause == EMFILE) return rb_fail(buffer, RB_ERROR_LIMIT, TOO_MANY_FILES);
  int error = RB_ERROR;
  if (code == SQLITE_FULL || cause == ENOSPC || cause == EDQUOT || cause == EFBIG) {
    error = RB_ERROR_NO_SPACE;
  } else if (code == SQLITE_CORRUPT || code == SQLITE_NOTADB || code == SQLITE_ERROR) {
    // The statements are fixed, so SQLITE_ERROR means that the header or the schema has changed.
    error = RB_ERROR_CORRUPTION;
  } else if (code == SQLITE_TOOBIG) {
    error = RB_ERROR_LIMIT;
  }
  char message[512];
  snprintf(message, sizeof message, "%s%s%s",
           is_described ? sqlite3_errmsg(db) : sqlite3_errstr(status), cause == 0 ? "" : ": ",
           cause == 0 ? "" : strerror(cause));
  return rb_fail(buffer, error, message);
}

// The sizes of the headers in a log (https://www.sqlite.org/fileformat2.html#walformat).
#define LOG_HEADER_BYTES 32
#define FRAME_HEADER_BYTES 24

// The limit shrinks a log that a long reader or a large batch has grown. SQLite's default is -1.
static long long get_log_limit_bytes(const store_options *options) {
  return options->limits_log ? 4 * options->checkpoint_bytes : -1;
}

static int exceeds_log_limit(const store_options *options, int pages) {
  int64_t bytes = LOG_HEADER_BYTES + pages * (FRAME_HEADER_BYTES + options->page_bytes);
  return options->limits_log && bytes > get_log_limit_bytes(options);
}

// Only macOS has `fullfsync`, without which a sync ends in the drive's cache.
void format_pragmas(const store_options *options, char *text, size_t text_bytes) {
  const char *unsynced = options->syncs_checkpoints ? "NORMAL" : "OFF";
  snprintf(text, text_bytes,
           "PRAGMA synchronous = %s;\nPRAGMA fullfsync = ON;\nPRAGMA mmap_size = %lld;\n"
           "PRAGMA journal_size_limit = %lld;\n",
           options->is_synced ? "FULL" : unsynced, (long long)options->mmap_bytes,
           get_log_limit_bytes(options));
}

void format_schema(const store_options *options, char *text, size_t text_bytes) {
  snprintf(text, text_bytes,
           "PRAGMA page_size = %lld;\nPRAGMA journal_mode = WAL;\n"
           "CREATE TABLE IF NOT EXISTS records\n"
           " (key BLOB PRIMARY KEY NOT NULL, value BLOB NOT NULL)%s;\n",
           (long long)options->page_bytes, options->has_rowid ? "" : " WITHOUT ROWID");
}

int count_checkpoint_pages(const store_options *options) {
  return (int)(options->checkpoint_bytes / options->page_bytes);
}

int prepare(connection *c, statement_kind kind, sqlite3_stmt **statement) {
  int status = SQLITE_OK;
  if (c->statements[kind] == NULL) {
    status = sqlite3_prepare_v3(c->db, STATEMENTS[kind], -1, SQLITE_PREPARE_PERSISTENT,
                                &c->statements[kind], NULL);
  }
  *statement = c->statements[kind];
  return status;
}

int run_checkpoint(sqlite3 *db, int mode, int wait_ms) {
  sqlite3_busy_timeout(db, wait_ms);
  int status = sqlite3_wal_checkpoint_v2(db, "main", mode, NULL, NULL);
  sqlite3_busy_timeout(db, BUSY_TIMEOUT_MS);
  return status;
}

// Follows each commit, on its thread and under `write_mutex`, so that writers pay for checkpoints.
//
// SQLite's automatic checkpoint never waits, so overlapping readers let the log grow without bound.
// Its authors then advise RESTART (https://www.sqlite.org/wal.html, section 6). But a cursor may
// stay open for ever, even on this thread. So the wait is proportional to the log, and after a
// failure the log may double. As in the automatic checkpoint, a failure does not fail the commit.
static int checkpoint_if_due(void *context, sqlite3 *db, const char *name, int pages) {
  store *store = context;
  if (pages < store->log_pages) {
    store->due_pages = 0;
    // The first commit after a restart of the log applies the limit (wal.c, truncateOnCommit).
    if (exceeds_log_limit(&store->options, store->log_pages)) store->measures |= MEASURE_LIMIT;
  }
  store->log_pages = pages;
  if (pages < count_checkpoint_pages(&store->options) || pages < store->due_pages) return SQLITE_OK;
  if (!store->options.waits_in_checkpoints) {
    // This is the automatic checkpoint, which any hook replaces (main.c, sqlite3WalDefaultHook).
    sqlite3_wal_checkpoint(db, name);
    return SQLITE_OK;
  }
  store->measures |= MEASURE_WAITING;
  // One long wait would fail if a reader takes its slot again, although with the newest state. Only
  // the next attempt sees that (wal.c, walCheckpoint).
  int status = SQLITE_BUSY;
  for (int ms = 1; status == SQLITE_BUSY && ms <= 2 + pages / PAGES_PER_WAITED_MS; ms *= 2) {
    status = run_checkpoint(db, SQLITE_CHECKPOINT_RESTART, ms);
  }
  store->due_pages = status == SQLITE_OK ? 0 : 2 * pages;
  return SQLITE_OK;
}

// SQL has no statement that syncs earlier commits while a reader holds up the checkpoint. The first
// sync of a connection's log also syncs the folder (os_unix.c, unixSync).
int sync_files(sqlite3 *db) {
  const int pointers[] = {SQLITE_FCNTL_JOURNAL_POINTER, SQLITE_FCNTL_FILE_POINTER};
  int status = SQLITE_OK;
  for (int i = 0; status == SQLITE_OK && i < 2; i++) {
    sqlite3_file *file = NULL;
    status = sqlite3_file_control(db, "main", pointers[i], &file);
    // A database whose header is damaged may have no log.
    if (status == SQLITE_OK && file->pMethods == NULL) status = SQLITE_CORRUPT;
    if (status == SQLITE_OK) status = file->pMethods->xSync(file, SQLITE_SYNC_FULL);
  }
  return status;
}

// Waiting for a busy session could take seconds, since it takes its mutex again at once. So that
// session resizes its cache itself, in `leave`.
static void apply_share(connection *c) {
  while (c->cache_pages != c->share_pages && pthread_mutex_trylock(&c->mutex) == 0) {
    char sql[64];
    c->cache_pages = c->share_pages;
    snprintf(sql, sizeof sql, "PRAGMA cache_size = %lld", (long long)c->cache_pages);
    sqlite3_exec(c->db, sql, NULL, NULL, NULL);
    pthread_mutex_unlock(&c->mutex);
  }
}

// Requires `list_mutex`. Connections cannot share pages, so those in use get equal parts (I3).
static void divide_cache(store *store) {
  const int64_t page_bytes = store->options.page_bytes;
  int64_t free_bytes = store->options.cache_bytes, sharing_count = 0;
  for (connection *c = store->connections; c != NULL; c = c->next) {
    free_bytes -= CONNECTION_BYTES + CONNECTION_PAGES * page_bytes;
    sharing_count += c->has_share;
  }
  int64_t free_pages = free_bytes / (page_bytes + PAGE_HEADER_BYTES);
  for (connection *c = store->connections; c != NULL; c = c->next) {
    // SQLite would replace 0 by its default when it reads the schema again (prepare.c).
    int64_t pages = c->has_share && free_pages > sharing_count ? free_pages / sharing_count : 1;
    if (pages == c->share_pages) continue;
    c->share_pages = pages;
    apply_share(c);
  }
}

void enter(connection *c) {
  if (!c->has_share) {
    pthread_mutex_lock(&c->store->list_mutex);
    c->has_share = 1;
    divide_cache(c->store);
    pthread_mutex_unlock(&c->store->list_mutex);
  }
  pthread_mutex_lock(&c->mutex);
}

void leave(connection *c) {
  pthread_mutex_unlock(&c->mutex);
  apply_share(c);
}

void yield_first_share(store *store) {
  pthread_mutex_lock(&store->list_mutex);
  for (connection *c = store->connections; c != NULL; c = c->next) {
    if (c->is_of_first_session) c->has_share = 0;
  }
  divide_cache(store);
  pthread_mutex_unlock(&store->list_mutex);
}

double open_connection(store *store, int is_of_first_session, uint8_t *buffer,
                       connection **opened) {
  connection *c = malloc(sizeof *c);
  if (c == NULL) return to_error(buffer, NULL, SQLITE_NOMEM);
  *c = (connection){.store = store, .is_of_first_session = is_of_first_session};
  char pragmas[SQL_BYTES_MAX];
  format_pragmas(&store->options, pragmas, sizeof pragmas);
  int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
  const char *vfs = store->options.is_exclusive ? "unix-excl" : NULL;
  int status = sqlite3_open_v2(store->path, &c->db, flags, vfs);
  if (status == SQLITE_OK) status = sqlite3_busy_timeout(c->db, BUSY_TIMEOUT_MS);
  if (status == SQLITE_OK) status = sqlite3_exec(c->db, pragmas, NULL, NULL, NULL);
  if (status != SQLITE_OK) {
    double error = to_error(buffer, c->db, status);
    sqlite3_close(c->db);
    free(c);
    return error;
  }
  sqlite3_wal_hook(c->db, checkpoint_if_due, store);
  pthread_mutex_init(&c->mutex, NULL);
  pthread_mutex_lock(&store->list_mutex);
  c->next = store->connections;
  store->connections = c;
  pthread_mutex_unlock(&store->list_mutex);
  *opened = c;
  return 0;
}

static int read_status(connection *c, int counter, int resets) {
  int value = 0, highest = 0;
  sqlite3_db_status(c->db, counter, &value, &highest, resets);
  return value;
}

// Requires `list_mutex`, and that no other thread uses the connection.
static void collect_counters(connection *c) {
  c->store->cache_hits += read_status(c, SQLITE_DBSTATUS_CACHE_HIT, 1);
  c->store->cache_misses += read_status(c, SQLITE_DBSTATUS_CACHE_MISS, 1);
  c->used_bytes = (uint32_t)read_status(c, SQLITE_DBSTATUS_CACHE_USED, 0);
}

// The last connection to close makes a checkpoint, and deletes the log.
static void free_connection(connection *c) {
  for (sqlite3_stmt *each; (each = sqlite3_next_stmt(c->db, NULL)) != NULL;) sqlite3_finalize(each);
  sqlite3_close(c->db);
  pthread_mutex_destroy(&c->mutex);
  free(c);
}

void close_connection(connection *c) {
  store *store = c->store;
  pthread_mutex_lock(&store->list_mutex);
  connection **link = &store->connections;
  while (*link != c) link = &(*link)->next;
  *link = c->next;
  collect_counters(c);
  free_connection(c);
  divide_cache(store);
  pthread_mutex_unlock(&store->list_mutex);
}

void close_store(store *store) {
  while (store->connections != NULL) {
    connection *c = store->connections;
    store->connections = c->next;
    free_connection(c);
  }
  pthread_mutex_destroy(&store->write_mutex);
  pthread_mutex_destroy(&store->list_mutex);
  sqlite3_free(store->path);
  free(store);
}

// An existing store keeps its page size and its kind of table, whatever the settings are.
static int read_layout(sqlite3 *db, store_options *options) {
  const char *sql = "SELECT page_size, NOT wr FROM pragma_page_size, pragma_table_list('records')";
  sqlite3_stmt *query = NULL;
  int status = sqlite3_prepare_v2(db, sql, -1, &query, NULL);
  if (status != SQLITE_OK) return status;
  if (sqlite3_step(query) == SQLITE_ROW) {
    options->page_bytes = sqlite3_column_int(query, 0);
    options->has_rowid = sqlite3_column_int(query, 1);
  }
  return sqlite3_finalize(query);
}

static int create_table(connection *c) {
  store_options *options = &c->store->options;
  char schema[SQL_BYTES_MAX];
  format_schema(options, schema, sizeof schema);
  int status = sqlite3_exec(c->db, schema, NULL, NULL, NULL);
  if (status == SQLITE_OK) status = read_layout(c->db, options);
  if (status == SQLITE_OK) status = begin_sampling(c);
  // A killed process may have left unsynced commits, and a write that changes no page has no sync.
  if (status == SQLITE_OK && options->is_synced) status = sync_files(c->db);
  return status;
}

double open_store(const char *dir, const store_options *options, uint8_t *buffer,
                  connection **opened) {
  int status = sqlite3_initialize();
  if (status != SQLITE_OK) return to_error(buffer, NULL, status);
  store *store = calloc(1, sizeof *store);
  if (store == NULL) return to_error(buffer, NULL, SQLITE_NOMEM);
  store->options = *options;
  pthread_mutex_init(&store->write_mutex, NULL);
  pthread_mutex_init(&store->list_mutex, NULL);
  // ringbench never opens a file of this name, since closing it would release SQLite's locks.
  store->path = sqlite3_mprintf("%s/store.sqlite", dir);
  double result = store->path == NULL ? to_error(buffer, NULL, SQLITE_NOMEM)
                                      : open_connection(store, 1, buffer, opened);
  if (result == 0) status = create_table(*opened);
  if (status != SQLITE_OK) result = to_error(buffer, (*opened)->db, status);
  if (result < 0) close_store(store);
  return result;
}

// Writes the field `measures` after a comma, or nothing if none has acted.
static void format_measures(int measures, char *text) {
  // These are in the order of their bits.
  const char *const entries[] = {
      "\"waitingCheckpoints=false\": \"ran checkpoints that wait for readers\"",
      "\"limitLog=false\": \"cut the log back to a limit\"",
      "\"truncateLog=false\": \"emptied the log after compact\"",
  };
  char *end = text;
  for (int i = 0; i < 3; i++) {
    if (!(measures & 1 << i)) continue;
    end += sprintf(end, "%s%s", end == text ? ", \"measures\": {" : ", ", entries[i]);
  }
  strcpy(end, end == text ? "" : "}");
}

int format_stats(store *store, char *text, size_t text_bytes) {
  const char *const suffixes[] = {"", "-wal", "-shm"};
  long long disk_bytes = 0, used_bytes = 0;
  int files = 0;
  for (int i = 0; i < 3; i++) {
    struct stat file;
    snprintf(text, text_bytes, "%s%s", store->path, suffixes[i]);
    if (stat(text, &file) != 0) continue;
    disk_bytes += file.st_size;
    files++;
  }
  pthread_mutex_lock(&store->list_mutex);
  for (connection *c = store->connections; c != NULL; c = c->next) {
    // A connection that is in a call may be waiting for the disk, so it is counted next time.
    if (pthread_mutex_trylock(&c->mutex) == 0) {
      collect_counters(c);
      leave(c);
    }
    used_bytes += c->used_bytes;
  }
  long long hits = store->cache_hits, misses = store->cache_misses;
  pthread_mutex_unlock(&store->list_mutex);
  char measures[256];
  format_measures(store->measures, measures);
  return snprintf(text, text_bytes,
                  "{\"files\": %d, \"diskBytes\": %lld, \"cacheHits\": %lld, \"cacheMisses\": %lld,"
                  " \"memoryBytes\": {\"cache\": %lld}%s}",
                  files, disk_bytes, hits, misses, used_bytes, measures);
}
