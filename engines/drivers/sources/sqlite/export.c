// The C code with which a program uses SQLite as the driver does.

#include "store.h"
#include <stdio.h>

static const char FULL_ADVICE[] = "// Each commit survives a loss of power.\n";
static const char NORMAL_ADVICE[] =
    "// Each commit survives `kill -9`. A loss of power can undo those since a checkpoint.\n";
static const char OFF_ADVICE[] =
    "// Each commit survives `kill -9`, but a loss of power can destroy the whole store. Unless\n"
    "// you can load the data again, use `synchronous = NORMAL`, which syncs each checkpoint.\n";

static const char HOOK[] =
    "// Unlike the automatic checkpoint, this one waits briefly for readers, which could\n"
    "// otherwise let the log grow without bound. If they take longer, the log may double.\n"
    "static int checkpoint_if_due(void *context, sqlite3 *db, const char *name, int pages) {\n"
    "  static int log_pages, due_pages;\n"
    "  (void)context;\n"
    "  if (pages < log_pages) due_pages = 0;\n"
    "  log_pages = pages;\n"
    "  if (pages < CHECKPOINT_PAGES || pages < due_pages) return SQLITE_OK;\n"
    "  int status = SQLITE_BUSY;\n"
    "  for (int ms = 1; status == SQLITE_BUSY && ms <= 2 + pages / %d; ms *= 2) {\n"
    "    sqlite3_busy_timeout(db, ms);\n"
    "    status = sqlite3_wal_checkpoint_v2(db, name, SQLITE_CHECKPOINT_RESTART, NULL, NULL);\n"
    "  }\n"
    "  sqlite3_busy_timeout(db, BUSY_TIMEOUT_MS);\n"
    "  due_pages = status == SQLITE_OK ? 0 : 2 * pages;\n"
    "  return SQLITE_OK;\n"
    "}\n\n";

static const char CODE[] =
    "// The driver has SQLite " SQLITE_VERSION ", SQLITE_THREADSAFE=2, HAVE_FDATASYNC\n"
    "// on Linux, and the other options that https://www.sqlite.org/compile.html recommends.\n"
    "%s"
    "#include <pthread.h>\n"
    "#include <sqlite3.h>\n"
    "#include <stdio.h>\n\n"
    "// Each connection prepares these once. A batch is BEGIN IMMEDIATE, its writes, and COMMIT.\n"
    "const char GET[] = \"%s\";\n"
    "const char PUT[] = \"%s\";\n\n"
    "// Hold this during each write transaction, so that writers queue instead of sleeping.\n"
    "pthread_mutex_t write_mutex = PTHREAD_MUTEX_INITIALIZER;\n\n"
    "enum { BUSY_TIMEOUT_MS = %d, CHECKPOINT_PAGES = %d };\n\n"
    "%s"
    "// Opens the connection of one of `threads` threads. Close it even if this fails.\n"
    "%s"
    "int open_store(const char *path, int threads, sqlite3 **db) {\n"
    "  char sql[512];\n"
    "  snprintf(sql, sizeof sql,\n"
    "%s%s"
    "           \"PRAGMA cache_size = -%%lld;\", %lldLL / threads);\n"
    "  int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;\n"
    "  *db = NULL;\n"
    "  int status = sqlite3_initialize();\n"
    "  if (status == SQLITE_OK) status = sqlite3_open_v2(path, db, flags, %s);\n"
    "  if (status != SQLITE_OK) return status;\n"
    "  sqlite3_busy_timeout(*db, BUSY_TIMEOUT_MS);\n"
    "  %s;\n"
    "  pthread_mutex_lock(&write_mutex);\n"
    "  status = sqlite3_exec(*db, sql, NULL, NULL, NULL);\n"
    "  pthread_mutex_unlock(&write_mutex);\n"
    "  return status;\n"
    "}\n";

// Turns each line into an indented string literal.
static void quote_lines(const char *lines, char *text, size_t text_bytes) {
  size_t length = 0;
  for (const char *end; (end = strchr(lines, '\n')) != NULL; lines = end + 1) {
    length += (size_t)snprintf(text + length, text_bytes - length, "           \"%.*s\"\n",
                               (int)(end - lines), lines);
  }
}

int format_export(const store_options *options, char *text, size_t text_bytes) {
  char lines[SQL_BYTES_MAX], pragmas[2 * SQL_BYTES_MAX], schema[2 * SQL_BYTES_MAX];
  format_pragmas(options, lines, sizeof lines);
  quote_lines(lines, pragmas, sizeof pragmas);
  format_schema(options, lines, sizeof lines);
  quote_lines(lines, schema, sizeof schema);
  const char *unsynced_advice = options->syncs_checkpoints ? NORMAL_ADVICE : OFF_ADVICE;
  char table_advice[SQL_BYTES_MAX] = "";
  if (options->chooses_table && !options->has_rowid) {
    snprintf(table_advice, sizeof table_advice,
             "// If a key and its value have more than %lld bytes, the driver omits WITHOUT ROWID,\n"
             "// and its PUT is \"%s\".\n",
             (long long)count_spilling_bytes(options), STATEMENTS[SQL_UPSERT]);
  }
  char hook[2 * sizeof HOOK] = "";
  const char *set_hook = "sqlite3_wal_autocheckpoint(*db, CHECKPOINT_PAGES)";
  if (options->waits_in_checkpoints) {
    snprintf(hook, sizeof hook, HOOK, PAGES_PER_WAITED_MS);
    set_hook = "sqlite3_wal_hook(*db, checkpoint_if_due, NULL)";
  }
  return snprintf(text, text_bytes, CODE, table_advice, STATEMENTS[SQL_GET],
                  STATEMENTS[options->has_rowid ? SQL_UPSERT : SQL_REPLACE], BUSY_TIMEOUT_MS,
                  count_checkpoint_pages(options), hook,
                  options->is_synced ? FULL_ADVICE : unsynced_advice, pragmas, schema,
                  (long long)(options->cache_bytes / 1024),
                  options->is_exclusive ? "\"unix-excl\"" : "NULL", set_hook);
}
