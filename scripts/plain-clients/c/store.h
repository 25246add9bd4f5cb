// What main.c needs of an engine. Each function ends the program if the engine reports an error.

#include <stdint.h>

enum { KEY_BYTES = 16, VALUE_BYTES = 400, CACHE_BYTES = 32 << 20 };

typedef struct {
  uint8_t key[KEY_BYTES];
  const uint8_t *value;
} record;

// The part of the store that belongs to one thread.
typedef struct session session;

void require(bool holds, const char *problem);

// A store that is not synced is only loaded. It is synced when it is closed.
void open_store(const char *dir, bool is_synced, int session_count);
void close_store(void);
session *open_session(void);
void close_session(session *s);
// Commits the records atomically.
void write_records(session *s, const record *records, uint32_t count);
// Copies the value, which must exist.
void read_record(session *s, const uint8_t *key, uint8_t *value);
