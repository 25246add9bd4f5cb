// A store of the driver `sqlite-native`, and its connections.

#ifndef STORE_H
#define STORE_H

#include "../ringbench_driver.h"
#include <pthread.h>
#include <sqlite3.h>

// Lock contention is waiting, never an error. This is the longest timeout, about 25 days.
#define BUSY_TIMEOUT_MS INT32_MAX
// An attempt at a checkpoint may wait a millisecond for every so many pages of the log.
#define PAGES_PER_WAITED_MS 250

typedef enum {
  SQL_GET,
  SQL_REPLACE,
  SQL_UPSERT,
  SQL_DELETE,
  SQL_BEGIN_WRITE,
  SQL_BEGIN_READ,
  SQL_PIN_STATE,
  SQL_COMMIT,
  // The flags of rb_seek and SCAN_HAS_UPPER are added to this.
  SQL_SCAN,
  SQL_COUNT = SQL_SCAN + 8,
} statement_kind;
#define SCAN_HAS_UPPER 4

extern const char *const STATEMENTS[SQL_COUNT];

typedef struct {
  int is_synced, syncs_checkpoints, has_rowid, chooses_table, is_exclusive;
  int waits_in_checkpoints, limits_log, truncates_log;
  int64_t cache_bytes, page_bytes, checkpoint_bytes, mmap_bytes;
} store_options;

// The bits of the measures that have acted (`measures` of EngineStats).
enum { MEASURE_WAITING = 1, MEASURE_LIMIT = 2, MEASURE_TRUNCATION = 4 };

typedef struct connection connection;

typedef struct {
  store_options options;
  char *path;
  _Atomic int measures;
  // Writers queue here. It also guards the four numbers after it, and `has_rowid`.
  pthread_mutex_t write_mutex;
  int log_pages, due_pages;
  int64_t puts_to_sample, sampled_bytes;
  // Guards the remaining fields.
  pthread_mutex_t list_mutex;
  connection *connections;
  int64_t cache_hits, cache_misses;
} store;

struct connection {
  store *store;
  sqlite3 *db;
  // Each is prepared at its first use.
  sqlite3_stmt *statements[SQL_COUNT];
  pthread_mutex_t mutex;
  // The size that its cache has. Changing it takes `mutex`.
  _Atomic int64_t cache_pages;
  // Changing these takes the store's `list_mutex`.
  connection *next;
  int is_of_first_session;
  _Atomic int has_share;
  _Atomic int64_t share_pages;
  int64_t used_bytes;
  // These belong to the session. The readers are its snapshot and its cursors.
  connection *next_idle;
  int reader_count;
};

// Leaves the message of a status in the buffer, and returns the error. `db` may be NULL.
double to_error(uint8_t *buffer, sqlite3 *db, int status);

// Writes the statements that configure each connection, or that create the store, one on each line.
void format_pragmas(const store_options *options, char *text, size_t text_bytes);
void format_schema(const store_options *options, char *text, size_t text_bytes);
#define SQL_BYTES_MAX 512

int count_checkpoint_pages(const store_options *options);

// These return 0 or an error. A store is opened with its first connection.
double open_store(const char *dir, const store_options *options, uint8_t *buffer,
                  connection **opened);
double open_connection(store *store, int is_of_first_session, uint8_t *buffer, connection **opened);
void close_connection(connection *c);
// Also closes all connections that are still open.
void close_store(store *store);

// These enclose the use of a connection's pages within one call.
void enter(connection *c);
void leave(connection *c);

// Gives the cache of the first session to the others, until it reads or writes again.
void yield_first_share(store *store);

// These return a status of SQLite.
int prepare(connection *c, statement_kind kind, sqlite3_stmt **statement);
int run_checkpoint(sqlite3 *db, int mode, int wait_ms);
int sync_files(sqlite3 *db);
int begin_sampling(connection *c);
int sample_writes(connection *c, const rb_write *writes, size_t count);

// Returns the size of a key and a value from which they spill out of a table WITHOUT ROWID.
int64_t count_spilling_bytes(const store_options *options);

// Writes the JSON of rb_stats, and returns its length.
int format_stats(store *store, char *text, size_t text_bytes);

// Writes the code of rb_export, and returns its length.
int format_export(const store_options *options, char *text, size_t text_bytes);

#endif
