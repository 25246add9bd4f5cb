// The part of RocksDB's C API (include/rocksdb/c.h) that the driver uses. It is resolved when a
// store is opened, so that one build of the driver works with any library from RocksDB 7.8 on, and
// needs none of its headers. Every object of RocksDB is an opaque pointer.

#ifndef ROCKSDB_API_H
#define ROCKSDB_API_H

#include <stddef.h>
#include <stdint.h>

// Each entry has the result, the name without the prefix `rocksdb_`, and the parameters. A last
// parameter of type `char **` receives an error message.
#define ROCKSDB_REQUIRED(X)                                                                        \
  X(void, free, (void *))                                                                          \
  X(void *, open, (void *, const char *, char **))                                                 \
  X(void, close, (void *))                                                                         \
  X(void *, options_create, (void))                                                                \
  X(void, options_destroy, (void *))                                                               \
  X(void, get_options_from_string, (void *, const char *, void *, char **))                        \
  X(void, options_set_create_if_missing, (void *, unsigned char))                                  \
  X(void, options_set_block_based_table_factory, (void *, void *))                                 \
  X(void, options_set_blob_cache, (void *, void *))                                                \
  X(void, options_set_wal_recovery_mode, (void *, int))                                            \
  X(int, options_get_wal_recovery_mode, (void *))                                                  \
  X(size_t, options_get_write_buffer_size, (void *))                                               \
  X(size_t, options_get_db_write_buffer_size, (void *))                                            \
  X(int, options_get_max_write_buffer_number, (void *))                                            \
  X(unsigned char, options_get_disable_auto_compactions, (void *))                                 \
  X(unsigned char, options_get_enable_blob_files, (void *))                                        \
  X(unsigned char, options_get_enable_blob_gc, (void *))                                           \
  X(double, options_get_blob_gc_age_cutoff, (void *))                                              \
  X(void, options_enable_statistics, (void *))                                                     \
  X(char *, options_statistics_get_string, (void *))                                               \
  X(void *, block_based_options_create, (void))                                                    \
  X(void, block_based_options_destroy, (void *))                                                   \
  X(void, block_based_options_set_block_cache, (void *, void *))                                   \
  X(void *, cache_create_lru, (size_t))                                                            \
  X(void, cache_destroy, (void *))                                                                 \
  X(void *, readoptions_create, (void))                                                            \
  X(void, readoptions_destroy, (void *))                                                           \
  X(void, readoptions_set_snapshot, (void *, void *))                                              \
  X(void, readoptions_set_total_order_seek, (void *, unsigned char))                               \
  X(void, readoptions_set_iterate_lower_bound, (void *, const void *, size_t))                     \
  X(void, readoptions_set_iterate_upper_bound, (void *, const void *, size_t))                     \
  X(void *, writeoptions_create, (void))                                                           \
  X(void, writeoptions_destroy, (void *))                                                          \
  X(void, writeoptions_set_sync, (void *, unsigned char))                                          \
  X(void *, get_pinned, (void *, void *, const void *, size_t, char **))                           \
  X(void, multi_get,                                                                               \
    (void *, void *, size_t, const void **, const size_t *, void **, size_t *, char **))           \
  X(const char *, pinnableslice_value, (void *, size_t *))                                         \
  X(void, pinnableslice_destroy, (void *))                                                         \
  X(void, put, (void *, void *, const void *, size_t, const void *, size_t, char **))              \
  X(void, delete, (void *, void *, const void *, size_t, char **))                                 \
  X(void, write, (void *, void *, void *, char **))                                                \
  X(void *, writebatch_create, (void))                                                             \
  X(void, writebatch_destroy, (void *))                                                            \
  X(void, writebatch_put, (void *, const void *, size_t, const void *, size_t))                    \
  X(void, writebatch_delete, (void *, const void *, size_t))                                       \
  X(void *, create_iterator, (void *, void *))                                                     \
  X(void, iter_destroy, (void *))                                                                  \
  X(void, iter_seek, (void *, const void *, size_t))                                               \
  X(void, iter_seek_to_last, (void *))                                                             \
  X(void, iter_next, (void *))                                                                     \
  X(void, iter_prev, (void *))                                                                     \
  X(unsigned char, iter_valid, (void *))                                                           \
  X(const char *, iter_key, (void *, size_t *))                                                    \
  X(const char *, iter_value, (void *, size_t *))                                                  \
  X(void, iter_get_error, (void *, char **))                                                       \
  X(void *, create_snapshot, (void *))                                                             \
  X(void, release_snapshot, (void *, void *))                                                      \
  X(void, flush_wal, (void *, unsigned char, char **))                                             \
  X(void *, compactoptions_create, (void))                                                         \
  X(void, compactoptions_destroy, (void *))                                                        \
  X(void, compactoptions_set_bottommost_level_compaction, (void *, unsigned char))                 \
  X(void, compact_range_opt, (void *, void *, const void *, size_t, const void *, size_t))         \
  X(void, set_options, (void *, int, const char *const *, const char *const *, char **))           \
  X(char *, property_value, (void *, const char *))                                                \
  X(int, property_int, (void *, const char *, uint64_t *))

// These are NULL for a library that is too old to have them.
#define ROCKSDB_OPTIONAL(X)                                                                        \
  X(void, batched_multi_get_cf,                                                                    \
    (void *, void *, void *, size_t, const void **, const size_t *, void **, char **, bool))       \
  X(void *, get_default_column_family_handle, (void *))                                            \
  X(void, column_family_handle_destroy, (void *))                                                  \
  X(void, readoptions_set_allow_unprepared_value, (void *, unsigned char))                         \
  X(void *, cache_create_hyper_clock, (size_t, size_t))                                            \
  X(void *, livefile_create, (void))                                                               \
  X(void *, write_buffer_manager_create_with_cache, (size_t, void *, bool))                        \
  X(size_t, write_buffer_manager_dummy_entries_in_cache_usage, (void *))                           \
  X(void, write_buffer_manager_destroy, (void *))                                                  \
  X(void, options_set_write_buffer_manager, (void *, void *))                                      \
  X(void *, wait_for_compact_options_create, (void))                                               \
  X(void, wait_for_compact_options_set_timeout, (void *, uint64_t))                                \
  X(void, wait_for_compact_options_destroy, (void *))                                              \
  X(void, wait_for_compact, (void *, void *, char **))                                             \
  X(void, options_set_statistics_level, (void *, int))

// WALRecoveryMode (options.h), StatsLevel (statistics.h), BottommostLevelCompaction (options.h).
enum { TOLERATE_CORRUPTED_TAIL_RECORDS = 0, POINT_IN_TIME_RECOVERY = 2 };
enum { EXCEPT_HISTOGRAM_OR_TIMERS = 1 };
enum { FORCE_OPTIMIZED = 3 };

#endif
