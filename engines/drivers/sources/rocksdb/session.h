// The loaded library and the objects behind the handles, which the driver's files share.

#ifndef SESSION_H
#define SESSION_H

#include <pthread.h>
#include <stdio.h>

#include "../ringbench_driver.h"
#include "list.h"
#include "rocksdb_api.h"

#define DECLARE(result, name, parameters) result(*name) parameters;
typedef struct {
  ROCKSDB_REQUIRED(DECLARE)
  ROCKSDB_OPTIONAL(DECLARE)
} rocksdb_api;
extern rocksdb_api rocksdb;

typedef struct {
  void *db;
  void *options;
  // The WriteBufferManager that charges the memtables to the cache, or NULL.
  void *manager;
  // The part of the cache that blocks keep while the memtables are full.
  size_t block_cache_bytes;
  bool is_clock;
  // The settings `forceCompact` and `addsBlobCollection`.
  bool forces_compact, adds_blob_collection;
  _Atomic bool has_forced_compact;
  // Indexed by `sync`.
  void *write_options[2];
  pthread_mutex_t mutex;
  // The sessions of other threads, guarded by the mutex.
  list sessions;
} store;

typedef struct {
  list link;
  store *store;
  bool is_first;
  uint8_t *buffer;
  size_t buffer_bytes;
  void *read_options;
  list cursors;
  list snapshots;
} session;

typedef struct {
  list link;
  void *iterator;
  // The iterator refers to the bounds through these options.
  void *read_options;
  bool is_reverse, is_keys_only;
  // Whether the iterator's record has been returned. It moves only if another one is needed.
  bool is_consumed;
  uint8_t bounds[];
} cursor;

typedef struct {
  list link;
  void *snapshot;
  void *read_options;
} snapshot;

// Returns 0 without an error. The adapter recognises corruption and a full disk by their messages.
static inline double check(uint8_t *buffer, char *error) {
  if (error == NULL) return 0;
  rb_fail(buffer, RB_ERROR, error);
  rocksdb.free(error);
  return RB_ERROR;
}

#define FAIL(buffer, error, ...) (snprintf((char *)(buffer), RB_CHUNK_BYTES, __VA_ARGS__), (error))
#define OUT_OF_MEMORY "out of memory"
#define TOO_LONG "a record is longer than the limit of the driver"

#endif
