// The keys and values, which README.md describes.

#include "store.h"
#include <stdint.h>
#include <string.h>

enum {
  VALUE_COUNT = 16384,
  PIECE_BYTES = 100,
  POOL_BYTES = ((4 << 20) + PIECE_BYTES - 1) / PIECE_BYTES * PIECE_BYTES,
};

// Returns a number below `limit`, from the high bits of a linear congruential generator with the
// constants of Knuth's MMIX.
static uint32_t draw(uint64_t *state, uint32_t limit) {
  *state = *state * 6364136223846793005u + 1442695040888963407u;
  return (uint32_t)((*state >> 32) * limit >> 32);
}

// Permutes the record's number with a Feistel network on two halves of 20 bits.
static void write_key(uint8_t *key, uint64_t index) {
  const uint32_t half_bits = 20, half_mask = (1 << 20) - 1;
  const uint32_t round_keys[] = {0x9e3779b9, 0x7f4a7c15, 0x85ebca6b, 0x2c1b3c6d};
  uint32_t left = (uint32_t)(index >> half_bits), right = index & half_mask;
  for (int round = 0; round < 4; round++) {
    uint32_t mixed = (right ^ round_keys[round]) * 0x2c1b3c6d;
    mixed = (mixed ^ mixed >> 15) * 0x297a2d39;
    uint32_t next = left ^ ((mixed ^ mixed >> 13) & half_mask);
    left = right;
    right = next;
  }
  uint64_t number = (uint64_t)left << half_bits | right;
  for (int i = 0; i < 8; i++) key[i] = (uint8_t)(number >> (56 - 8 * i));
  memset(key + 8, '0', 8);
}

// Cuts values from a pool of pieces, each of which has the same printable half twice.
static void create_values(const uint8_t *values[VALUE_COUNT], uint64_t *random) {
  static uint8_t pool[POOL_BYTES];
  for (int i = 0; i < POOL_BYTES; i++) {
    int is_first_half = i % PIECE_BYTES < PIECE_BYTES / 2;
    pool[i] = is_first_half ? (uint8_t)(' ' + draw(random, 95)) : pool[i - PIECE_BYTES / 2];
  }
  for (int i = 0; i < VALUE_COUNT; i++) {
    values[i] = pool + draw(random, POOL_BYTES - VALUE_BYTES + 1);
  }
}
